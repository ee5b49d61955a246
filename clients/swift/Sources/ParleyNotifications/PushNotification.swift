import Foundation

/// What to do for one of Parley's push notifications.
///
/// It needs no client, no store and no network, so it fits in a notification service extension.
public struct PushNotification: Sendable, Hashable {
  /// What the app does with a notification.
  public enum Action: String, Sendable {
    /// Show it in place of the notification with the same ``PushNotification/tag``.
    case show
    /// Remove the notification with this ``PushNotification/tag``, unless its ``PushNotification/seq`` is higher.
    case remove
    /// Only set the badge.
    case badge
  }

  /// Replacements for the server's English wording.
  public struct Texts: Sendable, Hashable {
    /// For an encrypted message or a hidden preview.
    public var newMessage: String
    /// For a user who has no device that can receive encrypted messages.
    public var openApp: String

    /// Makes the texts. The defaults are the server's.
    public init(newMessage: String = "New message", openApp: String = "Open the app to receive encrypted messages") {
      self.newMessage = newMessage
      self.openApp = openApp
    }
  }

  /// Whether to show or remove a notification, or only to set the badge.
  public let action: Action
  /// The recipient.
  public let user: String
  /// The ID of the conversation to open. Empty for `badge`.
  public let conversation: String
  /// The notification's thread identifier: the conversation's UUID. Empty for `badge`.
  public let tag: String
  /// The newest message, or the one up to which the user has read.
  public let seq: Int
  /// Empty unless the action is `show`.
  public let title: String
  /// Empty unless the action is `show`.
  public let body: String
  /// The number for the app's icon. If it is nil, keep the current one.
  public let badge: Int?
  /// The author.
  public let from: String?
  /// The unread messages in this conversation.
  public let unread: Int
  /// Whether a message mentions the user.
  public let mention: Bool
  /// The root of the thread to open, if the message is only there.
  public let thread: Int?
  /// The unread messages and thread replies in this conversation.
  public let total: Int?

  /// Reads a notification's `userInfo`, from APNs or FCM. Returns nil unless it is a valid notification of Parley.
  public init?(userInfo: [AnyHashable: Any], texts: Texts = Texts()) {
    let payload = Payload(userInfo["parley"])
    let (type, tag) = (payload.text("type"), payload.text("conversation") ?? "")
    guard type == "message" || type == "clear", UUID(uuidString: tag)?.uuidString.lowercased() == tag,
      let user = payload.text("user"), let seq = payload.count("seq")
    else { return nil }
    let conversation = tag.filter { $0 != "-" }
    let badgeOnly = conversation.allSatisfy { $0 == "0" }
    let shows = type == "message"
    if badgeOnly && shows { return nil }

    action = shows ? .show : badgeOnly ? .badge : .remove
    self.user = user
    self.conversation = badgeOnly ? "" : conversation
    self.tag = badgeOnly ? "" : tag
    self.seq = seq
    title = shows ? payload.text("title") ?? "" : ""
    body = shows ? Self.body(of: payload, texts: texts) : ""
    badge = payload.flag("badge_partial") ? nil : payload.count("badge")
    from = shows && payload.text("from") != "" ? payload.text("from") : nil
    unread = shows ? payload.count("unread") ?? 0 : 0
    mention = shows && payload.flag("mention")
    thread = shows ? payload.count("thread") : nil
    total = shows ? payload.count("total") : nil
  }

  /// The server's generic wording is alone in the body, or follows the author's name in a group.
  private static func body(of payload: Payload, texts: Texts) -> String {
    let english = Texts()
    guard let body = payload.text("body"), !body.isEmpty else { return texts.newMessage }
    for prefix in ["", (payload.text("from_name") ?? "") + ": "] {
      if body == prefix + english.newMessage { return prefix + texts.newMessage }
      if body == prefix + english.openApp { return prefix + texts.openApp }
    }
    return body
  }
}

/// The fields of a payload. One of the wrong type counts as absent.
private struct Payload {
  /// Providers allow 4,096 bytes.
  private static let textMax = 16_384

  private let fields: [String: Any]

  /// APNs carries an object, and FCM its JSON text.
  init(_ value: Any?) {
    if let text = value as? String, text.utf16.count <= Self.textMax {
      fields = (try? JSONSerialization.jsonObject(with: Data(text.utf8))) as? [String: Any] ?? [:]
    } else {
      fields = value as? [String: Any] ?? [:]
    }
  }

  func text(_ name: String) -> String? {
    fields[name] as? String
  }

  func count(_ name: String) -> Int? {
    guard let number = fields[name] as? NSNumber, !isBoolean(number), let count = Int(exactly: number.doubleValue),
      (0..<1 << 53).contains(count)
    else { return nil }
    return count
  }

  func flag(_ name: String) -> Bool {
    (fields[name] as? NSNumber).map { isBoolean($0) && $0.boolValue } ?? false
  }

  /// A cast cannot tell `true` from 1, but their classes differ.
  private func isBoolean(_ number: NSNumber) -> Bool {
    type(of: number) == type(of: NSNumber(value: true))
  }
}
