import Foundation
import XCTest

@testable import Parley

/// A test with a directory, and with new users on the server that Tests/run.mjs starts.
class ParleyTestCase: XCTestCase {
  private static let tokens = Locked(ProcessInfo.processInfo.environment["PARLEY_TOKENS"]?.split(separator: " ") ?? [])

  let directory = FileManager.default.temporaryDirectory.appendingPathComponent("parley é \(UUID())")
  private let clients = Locked<[ParleyClient]>([])

  override func setUp() async throws {
    try Files.makeDirectory(directory)
  }

  override func tearDown() async throws {
    for client in clients.with({ $0 }) { await client.close() }
    try Files.remove(directory)
  }

  func serverURL() throws -> URL {
    try XCTUnwrap(ProcessInfo.processInfo.environment["PARLEY_URL"].flatMap(URL.init(string:)), "run: make swift-test")
  }

  func newToken() throws -> String {
    String(try XCTUnwrap(Self.tokens.with { $0.popLast() }, "run: make swift-test"))
  }

  /// Opens a client, by default a new user's, and waits until it is online.
  func online(_ name: String, options: OpenOptions = OpenOptions(encryption: false), token: String? = nil) async throws
    -> ParleyClient
  {
    let token = try token ?? newToken()
    let client = try await ParleyClient.open(
      url: serverURL(), directory: directory.appendingPathComponent(name), options: options
    ) { token }
    clients.with { $0.append(client) }
    try await eventually { client.connection.status == .online }
    return client
  }

  /// Returns two clients and their direct conversation.
  func pair(encrypted: Bool = false) async throws -> (ann: ParleyClient, bob: ParleyClient, id: String) {
    let options = OpenOptions(encryption: encrypted)
    let (ann, bob) = try await (online("ann", options: options), online("bob", options: options))
    let id = try await ann.createDirect(with: bob.user, encrypted: encrypted).id
    try await eventually { try await bob.conversation(id) != nil }
    return (ann, bob, id)
  }
}

func eventually(file: StaticString = #filePath, line: UInt = #line, _ holds: () async throws -> Bool) async throws {
  let deadline = ContinuousClock.now + .seconds(180)
  while try await !holds() {
    _ = try XCTUnwrap(ContinuousClock.now < deadline ? true : nil, "timed out", file: file, line: line)
    try await Task.sleep(for: .milliseconds(20))
  }
}

func assertFails(
  _ code: FailureCode, file: StaticString = #filePath, line: UInt = #line, _ body: () async throws -> Any
) async {
  do {
    _ = try await body()
    XCTFail("succeeded, want \(code)", file: file, line: line)
  } catch {
    XCTAssertEqual((error as? ParleyError)?.code, code, "\(error)", file: file, line: line)
  }
}

extension ParleyClient {
  /// Waits until the device holds so many of the users' messages, and returns them.
  func written(_ count: Int, in id: String) async throws -> [Message] {
    var found: [Message] = []
    try await eventually {
      found = try await messages(in: id).items.compactMap(\.message).filter { $0.kind != .system }
      return found.count >= count
    }
    return found
  }
}
