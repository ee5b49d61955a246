import Foundation

/// One user's device: a durable outbox, a copy of the conversations, and a connection that returns by itself.
///
/// Any task can use a client. Calls throw ``ParleyError``, or `CancellationError` if their task is cancelled.
/// Calls from one actor start in the order in which they are made: that is what each method's `isolation`
/// parameter is for, and you never pass it.
public final class ParleyClient: Sendable {
  /// End-to-end encryption: safety numbers, linking and backup.
  public struct Encryption: Sendable {
    let engine: Engine
  }

  /// This device's push address.
  public struct Push: Sendable {
    let engine: Engine
  }

  let engine: Engine
  private let opened: ClientState

  private init(engine: Engine, opened: ClientState) {
    self.engine = engine
    self.opened = opened
  }

  /// Opens the stores and starts to connect. It does not wait for a connection.
  ///
  /// - Parameters:
  ///   - url: The server, such as `wss://chat.example.com/ws`.
  ///   - directory: Holds one user's stores and downloads, and nothing else. The SDK creates it, and excludes it from
  ///     device backups.
  ///   - options: The device's name, limits and other settings.
  ///   - token: Returns the token to sign in with. It is called before each connection, and again later if it throws.
  /// - Returns: The client. Call ``close()`` when you no longer need it.
  /// - Throws: ``ParleyError``, such as `storeBroken` for a damaged store.
  public static func open(
    url: URL, directory: URL, options: OpenOptions = OpenOptions(),
    token: @escaping @Sendable () async throws -> String
  ) async throws -> ParleyClient {
    var fields = try options.fields()
    fields["url"] = url.absoluteString.wire
    fields["directory"] = try .path(directory)
    fields["platform"] = (options.platform ?? platform).wire
    let engine = Engine(token: token)
    do {
      _ = try await engine.call("open", [.fields(fields)], isolation: nil, as: Wire.self)
      guard let state = engine.calls.properties.with({ $0 }) else { throw unexpected(ClientState.self) }
      return ParleyClient(engine: engine, opened: state)
    } catch {
      await engine.stop()
      throw error
    }
  }

  /// The user that the token names.
  public var user: String { state.user }
  /// This device's ID.
  public var device: String { state.device }
  /// The current state of the connection. ``events()`` reports its changes.
  public var connection: Connection { state.connection }
  /// How many bytes of UTF-8 a text may have.
  public var bodyMax: Int { state.bodyMax }
  /// Whether the stores came from a device backup, so that this device has started again as a new one.
  public var restored: Bool { state.restored }
  /// The calls about end-to-end encryption. They throw `unsupported` if the client has none.
  public var encryption: Encryption { Encryption(engine: engine) }
  /// The calls about this device's push address.
  public var push: Push { Push(engine: engine) }

  /// The list of conversations, now and after each change, in the order of ``conversations(isolation:)``.
  ///
  /// A slow consumer skips to the newest list.
  public func conversationLists() -> AsyncStream<[Conversation]> {
    let changes: AsyncStream<ConversationChanges> = engine.stream("conversationChanges")
    let known = Locked<[String: Conversation]>([:])
    return AsyncStream {
      guard let change = await changes.first(where: { _ in true }) else { return nil }
      return known.with { known in
        for conversation in change.changed { known[conversation.id] = conversation }
        let list = change.order.compactMap { known[$0] }
        if list.count < known.count { known = Dictionary(list.map { ($0.id, $0) }) { $1 } }
        return list
      }
    }
  }

  /// Starts a text message that readers see grow.
  ///
  /// In an encrypted conversation, or without a connection, only the final text is sent.
  public func streamReply(
    in conversation: String, replyTo: Int? = nil, mentions: [String] = [], media: [String] = [],
    metadata: Metadata? = nil, markdown: Bool = false, thread: Int? = nil, threadOnly: Bool = false,
    isolation: isolated (any Actor)? = #isolation
  ) async throws -> ReplyWriter {
    try Task.checkCancellation()
    let extras: [String: Wire] = [
      "replyTo": replyTo.wire, "mentions": mentions.wire, "media": media.wire, "metadata": .metadata(metadata),
      "markdown": markdown.wire, "thread": thread.wire, "threadOnly": threadOnly.wire,
    ]
    let reply = try await engine.call(
      "streamReply", [conversation.wire, .fields(extras)], cancellable: false, isolation: isolation, as: Int.self)
    return ReplyWriter(engine: engine, reply: reply.wire)
  }

  /// Disconnects, ends the streams, and releases the stores and the client's thread.
  ///
  /// Queued messages are sent after the client is opened again. It also works in a cancelled task, and a second time.
  public func close() async {
    _ = try? await engine.call("close", [], cancellable: false, isolation: nil, as: Wire.self)
    await engine.stop()
  }

  /// Closes the client, and deletes everything that it stores on this device.
  public func erase() async throws {
    do {
      _ = try await engine.call("erase", [], cancellable: false, isolation: nil, as: Wire.self)
    } catch {
      await engine.stop()
      throw error
    }
    await engine.stop()
  }

  /// Sends the outbox, backs up, removes this device from the account, and erases it.
  ///
  /// Without `force`, it throws if a draft is unsent or a step fails. Then nothing is erased, and the client stays open.
  public func logOut(force: Bool = false) async throws {
    _ = try await engine.call(
      "logOut", [.object(["force": force.wire])], cancellable: false, isolation: nil, as: Wire.self)
    await engine.stop()
  }

  private var state: ClientState { engine.calls.properties.with { $0 } ?? opened }

  private static var platform: String {
    #if os(Linux)
      "linux"
    #elseif os(macOS)
      "macos"
    #else
      "ios"
    #endif
  }
}
