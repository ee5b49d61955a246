import Foundation
import Parley
import XCTest

/// Runs the models of the SwiftUI sample, which SampleModels.swift links to.
@available(iOS 17, macOS 14, *)
final class SampleTests: ParleyTestCase {
  func testTheSampleSendsPagesAndShowsAPhoto() async throws {
    let bob = try await online("bob")
    let (url, token, store) = (try serverURL(), try newToken(), directory.appendingPathComponent("ann"))
    let app = await AppModel()
    let running = Task { await app.run(url: url, directory: store, token: token) }
    try await eventually { await app.client != nil }
    let opened = await app.client
    let ann = try XCTUnwrap(opened)
    XCTAssertTrue(ann.connection.paused)
    try await ann.resume()
    try await eventually { ann.connection.status == .online }

    _ = try await bob.setProfile(name: "Bob Okafor")
    let id = try await bob.createGroup(title: "Hike", with: [ann.user]).id
    let texts = (1...120).map(String.init)
    for text in texts { try await bob.send(text, to: id) }
    try await eventually { await app.conversations.map { [$0.name, $0.summary] } == [["Hike", "120"]] }

    let chat = await ChatModel(client: ann, id: id)
    let showing = Task { await chat.run() }
    try await eventually {
      for row in await chat.rows { await chat.appeared(row, inForeground: false) }
      return await chat.rows.map(\.text) == texts
    }
    try await eventually { await chat.rows.first?.senderName == "Bob Okafor" }
    try await eventually { await app.conversations.first?.unread == 120 }
    for row in await chat.rows { await chat.appeared(row, inForeground: true) }
    try await eventually { await app.conversations.first?.unread == 0 }

    try await ann.pause()
    let jpeg = Data([0xff, 0xd8, 0xff, 0xe0, 0, 0x10] + "JFIF\0".utf8)
    await chat.send(jpeg: jpeg, width: 300, height: 200)
    await MainActor.run { chat.text = "Look" }
    await chat.send()
    try await eventually { await chat.rows.suffix(2).map(\.status) == ["Sending…", "Sending…"] }
    let attachments = await chat.rows.flatMap(\.attachments)
    let queued = try await chat.file(of: XCTUnwrap(attachments.first))
    XCTAssertEqual(try queued.map { try Data(contentsOf: $0) }, jpeg)

    try await ann.resume()
    let received = try await bob.written(122, in: id)
    XCTAssertEqual(received[120].attachments.map(\.ratio), [1.5])
    XCTAssertEqual(received[121].text, "Look")
    let failure = await chat.failure
    XCTAssertNil(failure)
    await ann.close()
    _ = await (running.value, showing.value)
  }
}
