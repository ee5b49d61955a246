import Foundation

/// Why something failed. Calls throw this, or `CancellationError` if their task is cancelled.
public struct ParleyError: Error, Sendable, Hashable {
  /// Says what to do about it.
  public let code: FailureCode
  /// For a developer to read, not for users.
  public let message: String
  /// The cause of a failure about codes, archives or logging out.
  public let reason: FailureReason?
  /// How long the server asks the client to wait before it tries again.
  public let retryAfter: TimeInterval?

  /// Makes an error, as for a preview or a test.
  public init(_ code: FailureCode, _ message: String, reason: FailureReason? = nil, retryAfter: TimeInterval? = nil) {
    self.code = code
    self.message = message
    self.reason = reason
    self.retryAfter = retryAfter
  }

  static let closed = ParleyError(.closed, "the client was closed")
}

extension ParleyError: LocalizedError, CustomStringConvertible {
  public var description: String { "\(code.rawValue): \(message)" }
  public var errorDescription: String? { message }
}

extension ParleyError: WireReadable {
  package init(wire: Wire) {
    self.init(
      (try? wire["code"].read()) ?? .refused, (try? wire["message"].read()) ?? "",
      reason: try? wire["reason"].read(FailureReason.self),
      retryAfter: (try? wire["retryAfter"].milliseconds()).flatMap { $0 > 0 ? $0 : nil })
  }
}

/// Writes an internal fault to the platform's log.
func logFault(_ message: String) {
  NSLog("Parley: %@", message)
}
