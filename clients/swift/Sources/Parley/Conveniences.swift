import Foundation

extension Conversation {
  /// Returns how far one of the user's own messages has come, or nil for a sequence that the conversation lacks.
  public func tick(of seq: Int) -> Tick? {
    ticks.first { $0.from <= seq && seq <= $0.to }?.tick
  }
}

extension Message: Identifiable {
  /// The same as ``messageID``.
  public var id: String { messageID }
}

extension Item: Identifiable {
  /// The item's first sequence, which is unique in its conversation.
  public var id: Int {
    switch self {
    case .message(let message): message.seq
    case .withheld(let withheld): withheld.from
    }
  }

  /// The message, unless the item is withheld.
  public var message: Message? {
    if case .message(let message) = self { message } else { nil }
  }
}

extension LocalFile {
  /// The file's URL.
  public var url: URL { URL(fileURLWithPath: path) }
}

extension MatchRange {
  /// Returns the match as a range of the text that was searched, or nil if it lies outside `text`.
  public func range(in text: String) -> Range<String.Index>? {
    guard 0 <= start, start <= end, end <= text.utf16.count else { return nil }
    return String.Index(utf16Offset: start, in: text)..<String.Index(utf16Offset: end, in: text)
  }
}

extension ParleyClient.Push {
  /// Registers the token that iOS passes to `application(_:didRegisterForRemoteNotificationsWithDeviceToken:)`.
  ///
  /// Call it at every start. Development builds need `sandbox`.
  public func set(deviceToken: Data, sandbox: Bool = false, hidePreview: Bool = false) async throws {
    let address = deviceToken.map { ($0 < 0x10 ? "0" : "") + String($0, radix: 16) }.joined()
    try await set(address: address, provider: sandbox ? .apnsSandbox : .apns, hidePreview: hidePreview)
  }
}
