// swift-tools-version: 6.0
// For apps that use Swift Package Manager; CocoaPods reads ParleyMls.podspec. React Native links this directory as
// ios/build/generated/autolinking/libs/ParleyMls, and the path of its own package is relative to that link.
import PackageDescription

let package = Package(
  name: "ParleyMls",
  platforms: [.iOS("16.4")],
  products: [.library(name: "ParleyMls", targets: ["ParleyMls"])],
  dependencies: [.package(name: "ReactNative", path: "../../../../xcframeworks")],
  targets: [
    .target(
      name: "ParleyMls",
      dependencies: [
        .product(name: "ReactHeaders", package: "ReactNative"),
        .product(name: "ReactNativeHeaders", package: "ReactNative"),
        .product(name: "ReactNativeDependenciesHeaders", package: "ReactNative"),
      ],
      path: ".",
      exclude: ["cpp/mls/THIRD_PARTY_NOTICES"],
      sources: ["cpp", "ios"],
      publicHeadersPath: "ios/include",
      // The generated code is optimised in debug builds too. A local package may set such flags.
      cSettings: [.unsafeFlags(["-O1", "-w"])],
      // The layout of React Native's classes depends on these.
      cxxSettings: [.define("DEBUG", .when(configuration: .debug)), .define("NDEBUG", .when(configuration: .release))],
      linkerSettings: [.linkedFramework("UIKit")]
    )
  ],
  cxxLanguageStandard: .cxx20
)
