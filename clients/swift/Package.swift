// swift-tools-version: 6.0
import PackageDescription

// Apple's SDKs have modules for these libraries. Linux has only their headers.
#if os(Linux)
  let systemLibraries: [Target] = [
    .systemLibrary(
      name: "CJavaScriptCore", pkgConfig: "javascriptcoregtk-4.1", providers: [.apt(["libjavascriptcoregtk-4.1-dev"])]),
    .systemLibrary(name: "CSQLite", providers: [.apt(["libsqlite3-dev"])]),
    .systemLibrary(name: "CCrypto", providers: [.apt(["libssl-dev"])]),
  ]
#else
  let systemLibraries: [Target] = []
#endif

let package = Package(
  name: "Parley",
  platforms: [.iOS(.v16), .macOS(.v13)],
  products: [
    .library(name: "Parley", targets: ["Parley"]),
    .library(name: "ParleyNotifications", targets: ["ParleyNotifications"]),
  ],
  targets: systemLibraries + [
    .target(
      name: "Parley",
      dependencies: systemLibraries.map { .target(name: $0.name) } + [.target(name: "CParleyMLS")],
      resources: [.copy("Resources/parley-core.js")]),
    // The MLS module, which packaging translates from WebAssembly to C.
    .target(name: "CParleyMLS"),
    .target(name: "ParleyNotifications"),
    // Tests
    .executableTarget(name: "ConformanceActor", dependencies: ["Parley", "ParleyNotifications"], path: "Tests/Actor"),
    .testTarget(
      name: "ParleyTests", dependencies: ["Parley", "ParleyNotifications"],
      // The sample uses Observation, whose Linux library in Swift 6.0 has an undefined symbol.
      linkerSettings: [.unsafeFlags(["-Xlinker", "--allow-shlib-undefined"], .when(platforms: [.linux]))]),
    // End of tests
  ]
)
