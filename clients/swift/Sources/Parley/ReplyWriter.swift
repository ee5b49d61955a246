/// Writes a streamed reply: a text message that readers see grow, and that is stored once.
///
/// Always end it with ``finish(_:isolation:)`` or ``fail(isolation:)``. Until then, readers see it as being written.
public final class ReplyWriter: Sendable {
  private let engine: Engine
  private let reply: Wire
  private let appended = Locked("")

  init(engine: Engine, reply: Wire) {
    self.engine = engine
    self.reply = reply
  }

  /// All that was appended.
  public var text: String { appended.with { $0 } }

  /// Returns the reply's sequence once its placeholder is stored, or 0 if only the final text is sent.
  public func seq() async throws -> Int {
    try await engine.call("replySeq", [reply], isolation: nil, as: Int.self)
  }

  /// Adds text without waiting for the server. It throws `tooLarge` for a part that does not fit, and keeps the rest.
  public func append(_ part: String, isolation: isolated (any Actor)? = #isolation) async throws {
    try Task.checkCancellation()
    _ = try await engine.call(
      "replyAppend", [reply, part.wire], cancellable: false, isolation: isolation, as: Wire.self)
    appended.with { $0 += part }
  }

  /// Stores the reply, by default with all that was appended.
  ///
  /// It also works in a cancelled task. After a failure it can be called again.
  public func finish(_ text: String? = nil, isolation: isolated (any Actor)? = #isolation) async throws {
    _ = try await engine.call(
      "replyFinish", [reply, text.wire], cancellable: false, isolation: isolation, as: Wire.self)
  }

  /// Ends the reply as failed, with all that was appended. It also works in a cancelled task.
  public func fail(isolation: isolated (any Actor)? = #isolation) async throws {
    _ = try await engine.call("replyFail", [reply], cancellable: false, isolation: isolation, as: Wire.self)
  }

  /// Returns true when a reader stops the reply, or false when it is finished. It throws if the server refuses the reply.
  ///
  /// After true, stop producing text and call ``finish(_:isolation:)``.
  public func waitUntilStopped() async throws -> Bool {
    try await engine.call("replyStopped", [reply], isolation: nil, as: Bool.self)
  }
}
