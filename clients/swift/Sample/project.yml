# XcodeGen turns this into ParleySample.xcodeproj. Unpack the release archive here first.
name: ParleySample
options:
  bundleIdPrefix: com.example
packages:
  Parley:
    path: parley-swift
targets:
  ParleySample:
    type: application
    platform: iOS
    deploymentTarget: "17.0"
    sources: [Sources]
    dependencies:
      - package: Parley
      - package: Parley
        product: ParleyNotifications
    settings:
      SWIFT_VERSION: "6.0"
    info:
      path: Info.plist
      properties:
        UILaunchScreen: {}
        UIBackgroundModes: [remote-notification]
        NSAppTransportSecurity:
          NSAllowsLocalNetworking: true
    scheme:
      environmentVariables:
        PARLEY_URL: ws://localhost:8080/ws
        PARLEY_TOKEN: ${PARLEY_TOKEN}
