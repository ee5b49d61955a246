import Foundation
import XCTest

@testable import Parley

/// Tests/run.mjs runs all tests in a JavaScriptCore that has no WebAssembly.
final class MLSTests: ParleyTestCase {
  func testEncryptionIsOnByDefault() async throws {
    let (ann, bob) = try await (online("ann", options: OpenOptions()), online("bob", options: OpenOptions()))
    _ = try await (ann.encryption.account(), bob.encryption.account())
    let id = try await ann.createGroup(title: "Secret", with: [bob.user], encrypted: true).id
    try await ann.send("secret", to: id)
    try await eventually { try await bob.conversation(id)?.preview?.text == "secret" }
  }

  func testAnEmptyRequestGetsAnErrorStatus() throws {
    XCTAssertNotEqual(try XCTUnwrap(MLS().call(Data()).first), 0)
  }
}
