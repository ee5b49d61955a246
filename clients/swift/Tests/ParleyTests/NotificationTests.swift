import Foundation
import ParleyNotifications
import XCTest

final class NotificationTests: XCTestCase {
  private struct Vector: Decodable {
    struct Expected: Decodable, Equatable {
      let action: String
      let user: String
      let conversation: String
      let tag: String
      let seq: Int
      let title: String
      let body: String
      let badge: Int?
      let from: String?
      let unread: Int
      let mention: Bool
      let thread: Int?
      let total: Int?
    }

    let name: String
    let texts: [String: String]?
    let expected: Expected?
  }

  func testSharedVectors() throws {
    let path =
      URL(fileURLWithPath: #filePath).deletingLastPathComponent().path + "/../../../conformance/notifications.json"
    let json = try Data(contentsOf: URL(fileURLWithPath: path))
    let vectors = try JSONDecoder().decode([Vector].self, from: json)
    let untyped = try XCTUnwrap(JSONSerialization.jsonObject(with: json) as? [[String: Any]])
    XCTAssertFalse(vectors.isEmpty)
    for (vector, fields) in zip(vectors, untyped) {
      var texts = PushNotification.Texts()
      texts.newMessage = vector.texts?["newMessage"] ?? texts.newMessage
      texts.openApp = vector.texts?["openApp"] ?? texts.openApp
      let actual = PushNotification(userInfo: fields["payload"] as? [String: Any] ?? [:], texts: texts).map {
        Vector.Expected(
          action: $0.action.rawValue, user: $0.user, conversation: $0.conversation, tag: $0.tag, seq: $0.seq,
          title: $0.title, body: $0.body, badge: $0.badge, from: $0.from, unread: $0.unread, mention: $0.mention,
          thread: $0.thread, total: $0.total)
      }
      XCTAssertEqual(actual, vector.expected, vector.name)
    }
  }
}
