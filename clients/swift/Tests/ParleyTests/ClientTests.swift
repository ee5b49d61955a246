import Foundation
import XCTest

@testable import Parley

/// What is particular to the Swift API. The conformance suites cover the shared behaviour.
final class ClientTests: ParleyTestCase {
  func testValuesArriveUnchanged() async throws {
    let (ann, bob, id) = try await pair()
    let texts = ["\u{feff}\"); throw 1 // \\ \u{2028} e\u{301} 🍕\0end", String(repeating: "長", count: 20_000)]
    let metadata: Metadata = ["order": 7, "$b": [0, 1], "__proto__": ["a": true]]
    for text in texts { try await ann.send(text, to: id, mentions: [bob.user], metadata: metadata) }
    try await ann.send(Data([0, 255, 128]), kind: .document, to: id)
    let messages = try await bob.written(3, in: id)
    XCTAssertEqual(messages.compactMap { $0.text.map { Array($0.utf8) } }, texts.map { Array($0.utf8) })
    XCTAssertEqual(messages[0].metadata, metadata)
    XCTAssertEqual(messages[0].mentions, [bob.user])
    XCTAssertEqual(messages[2].data, Data([0, 255, 128]))
    try await bob.markRead(id)
    try await eventually { try await ann.conversation(id)?.tick(of: messages[2].seq) == .read }
    let ranges = try await bob.matchRanges(of: "noon", in: "🍕 at noon")
    XCTAssertEqual(ranges.compactMap { $0.range(in: "🍕 at noon") }.map { "🍕 at noon"[$0] }, ["noon"])
  }

  func testTasksOfOneActorSendInOrder() async throws {
    let (ann, bob, id) = try await pair()
    let texts = (0..<300).map(String.init)
    let tasks = await MainActor.run { texts.map { text in Task { @MainActor in try await ann.send(text, to: id) } } }
    for task in tasks { _ = try await task.value }
    let received = try await bob.written(texts.count, in: id)
    XCTAssertEqual(received.map(\.text), texts)
  }

  func testASlowConsumerLosesNothingEvenAfterClose() async throws {
    let (ann, bob, id) = try await pair()
    let events = bob.events()
    let texts = (0..<30).map(String.init)
    for (index, text) in texts.enumerated() {
      try await ann.send(text, to: id)
      _ = try await bob.written(index + 1, in: id)
    }
    await bob.close()
    var batches: [[String]] = []
    for await case .messages(let event) in events { batches.append(event.items.compactMap { $0.message?.text }) }
    XCTAssertEqual(Array(batches.joined()), texts)
    XCTAssertLessThan(batches.count, 4, "waiting events are merged")
    XCTAssertEqual(bob.connection.status, .stopped)
  }

  func testListsFollowChanges() async throws {
    let (ann, bob, id) = try await pair()
    var lists = ann.conversationLists().makeAsyncIterator()
    var list = await lists.next()
    XCTAssertEqual(list?.map(\.id), [id])
    let group = try await ann.createGroup(title: "Garden", with: [bob.user])
    try await ann.setPinned(true, for: id)
    while list != nil, list?.first?.pinned != true { list = await lists.next() }
    XCTAssertEqual(list?.map(\.id), [id, group.id])
  }

  func testCancellation() async throws {
    let token = try newToken()
    let first = try await online("first", options: OpenOptions(), token: token)
    try await eventually { try await first.encryption.account().state == .linked }
    let ann = try await online("second", options: OpenOptions(), token: token)
    let id = try await ann.createGroup(title: "Alone", with: []).id
    let stream = Task { for await _ in ann.events() {} }
    stream.cancel()
    await stream.value

    _ = try await ann.encryption.linkCode()
    // The second device waits for a link that never comes. Calls start in order, so the wait has begun after `account`.
    let wait = Task { @MainActor in try await ann.encryption.awaitLink() }
    _ = try await Task { @MainActor in try await ann.encryption.account() }.value
    wait.cancel()
    let send = Task {
      withUnsafeCurrentTask { $0?.cancel() }
      _ = try await ann.send("never", to: id)
    }
    for task in [wait, send] {
      let result = await task.result
      XCTAssertThrowsError(try result.get()) { XCTAssertTrue($0 is CancellationError, "\($0)") }
    }
    let drafts = try await ann.drafts(in: id)
    XCTAssertEqual(drafts, [])
  }

  func testCancellingOpenCancelsTheTokenFunction() async throws {
    let (url, directory) = (try serverURL(), directory)
    let (steps, step) = AsyncStream.makeStream(of: String.self)
    let opening = Task {
      try await ParleyClient.open(url: url, directory: directory) {
        step.yield("called")
        defer { step.yield("ended") }
        try await Task.sleep(for: .seconds(3600))
        return ""
      }
    }
    for await name in steps {
      if name == "ended" { break }
      opening.cancel()
    }
    let result = await opening.result
    XCTAssertThrowsError(try result.get()) { XCTAssertTrue($0 is CancellationError, "\($0)") }
  }

  func testEncryptedAttachment() async throws {
    let (ann, bob, id) = try await pair(encrypted: true)
    let (file, bytes) = (directory.appendingPathComponent("a %20 #?.pdf"), try Crypto.random(count: 3 << 20))
    try bytes.write(to: file)
    let reports = Locked<[FileProgress]>([])
    let media = try await ann.upload(file, to: id) { report in reports.with { $0.append(report) } }
    XCTAssertEqual(reports.with { $0.last.map { $0.done == $0.size } }, true)
    try await ann.send("", to: id, media: [media])
    let received = try await bob.written(1, in: id)
    let saved = try await bob.download(XCTUnwrap(received[0].media.first), in: id)
    XCTAssertEqual(try Data(contentsOf: saved.url), bytes)
    XCTAssertEqual(saved.type, "application/pdf")
  }

  func testAReaderStopsAReply() async throws {
    let (ann, bob, id) = try await pair()
    let writer = try await ann.streamReply(in: id)
    try await writer.append("Once ")
    await assertFails(.tooLarge) { try await writer.append(String(repeating: "x", count: ann.bodyMax)) }
    try await writer.append("upon")
    try await bob.stopReply(writer.seq(), in: id)
    let stopped = try await writer.waitUntilStopped()
    XCTAssertTrue(stopped)
    try await writer.finish()
    XCTAssertEqual(writer.text, "Once upon")
    try await eventually { try await bob.written(1, in: id).contains { $0.text == "Once upon" && !$0.streaming } }
  }

  func testAFailedReplyKeepsItsText() async throws {
    let (ann, bob, id) = try await pair()
    let writer = try await ann.streamReply(in: id, markdown: true)
    try await writer.append("**half")
    _ = try await writer.seq()
    try await writer.fail()
    try await eventually {
      try await bob.written(1, in: id).contains { $0.text == "**half" && $0.failed && $0.markdown }
    }
  }

  func testBadInputGivesTypedErrors() async throws {
    struct SignedOut: Error {}
    let (ann, _, id) = try await pair()
    let (url, token, other) = (try serverURL(), try newToken(), directory.appendingPathComponent("other"))
    await assertFails(.token) { try await ParleyClient.open(url: url, directory: other) { throw SignedOut() } }
    await assertFails(.badRequest) { try await ParleyClient.open(url: other, directory: other) { token } }
    await assertFails(.badRequest) { try await ParleyClient.open(url: url, directory: url) { token } }
    await ann.close()
    await assertFails(.closed) { try await ann.send("late", to: id) }
    for await event in ann.events() { XCTFail("a closed client delivered \(event)") }

    let eve = try await online("eve")
    let group = try await eve.createGroup(title: "Alone", with: []).id
    await assertFails(.unknown) { try await eve.send("hi", to: "nonsense") }
    await assertFails(.unknown) { try await eve.events(in: "nonsense").contains { _ in true } }
    await assertFails(.badRequest) { try await eve.upload(url, to: group) }
    await assertFails(.badRequest) { try await eve.upload(other.appendingPathComponent("missing"), to: group) }
    await assertFails(.unsupported) { try await eve.push.set(deviceToken: Data(count: 32)) }
    await assertFails(.unsupported) { try await eve.encryption.account() }
  }

  #if os(Linux)
    func testClosingOrDroppingReleasesEverything() async throws {
      let store = directory.appendingPathComponent("store")
      func openFiles() throws -> Int {
        try FileManager.default.contentsOfDirectory(atPath: "/proc/self/fd")
          .compactMap { try? FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self/fd/" + $0) }
          .filter { $0.hasPrefix(store.path) }.count
      }
      let token = try newToken()
      let observer = try await online("observer", token: token)
      for closing in [true, false] {
        var client: ParleyClient? = try await ParleyClient.open(url: serverURL(), directory: store) { token }
        // The engine's thread holds this until it ends.
        weak var calls = client?.engine.calls
        try await eventually { try await observer.devices().filter(\.online).count == 2 }
        XCTAssertGreaterThan(try openFiles(), 0)
        if closing {
          await client?.close()
          XCTAssertEqual(try openFiles(), 0)
        }
        client = nil
        try await eventually { try await observer.devices().filter(\.online).count == 1 }
        try await eventually { try calls == nil && openFiles() == 0 }
      }
    }
  #endif
}
