import Foundation

#if canImport(FoundationNetworking)
  import FoundationNetworking
#endif

/// A WebSocket with Parley's binary subprotocol. It reports to the script's mailbox.
final class Socket {
  /// Refuses redirects, which would take the token to another host. On Linux, WebSockets also need a delegate.
  private final class Delegate: NSObject, URLSessionTaskDelegate, Sendable {
    func urlSession(
      _ session: URLSession, task: URLSessionTask, willPerformHTTPRedirection response: HTTPURLResponse,
      newRequest request: URLRequest, completionHandler: @escaping @Sendable (URLRequest?) -> Void
    ) {
      completionHandler(nil)
    }
  }

  /// After so many bytes, reading waits until the script has taken them.
  private static let unreadMax = 4 << 20
  private static let messageMax = 8 << 20
  private static let session = URLSession(configuration: .parley, delegate: Delegate(), delegateQueue: nil)

  private let task: URLSessionWebSocketTask
  private let outgoing: AsyncStream<Data>.Continuation
  private let writer: Task<Void, Never>
  private var hasSent = false

  init(id: Int, url: URL, protocols: [String], _ mailbox: Mailbox) throws {
    // Another scheme would raise an Objective-C exception.
    guard url.scheme == "ws" || url.scheme == "wss" else {
      throw HostError(message: "the URL must start with wss:// or ws://")
    }
    var request = URLRequest(url: url)
    request.setValue(protocols.joined(separator: ", "), forHTTPHeaderField: "Sec-WebSocket-Protocol")
    #if os(Linux)
      // Foundation would send "keep-alive".
      request.setValue("Upgrade", forHTTPHeaderField: "Connection")
    #endif
    let task = Self.session.webSocketTask(with: request)
    task.maximumMessageSize = Self.messageMax
    task.resume()
    self.task = task

    // The script's request window bounds this queue.
    let (messages, outgoing) = AsyncStream.makeStream(of: Data.self)
    self.outgoing = outgoing
    writer = Task.detached {
      do {
        for await message in messages { try await task.send(.data(message)) }
      } catch {
        task.cancel(with: .goingAway, reason: nil)
      }
    }
    Task.detached { await Socket.read(task, id: id, into: mailbox) }
  }

  func send(_ data: Data) {
    hasSent = true
    outgoing.yield(data)
  }

  /// Sends what is queued, for at most five seconds, and closes.
  func close(code: Int) {
    outgoing.finish()
    let code = URLSessionWebSocketTask.CloseCode(rawValue: code) ?? .protocolError
    guard hasSent else { return task.cancel(with: code, reason: nil) }
    let deadline = Task.detached { [task] in
      try? await Task.sleep(for: .seconds(5))
      task.cancel(with: code, reason: nil)
    }
    Task.detached { [writer] in
      await writer.value
      deadline.cancel()
    }
  }

  private static func read(_ task: URLSessionWebSocketTask, id: Int, into mailbox: Mailbox) async {
    var items = ItemBuffer()
    var unread = 0
    var failure = "the server sent an invalid message"
    do {
      while case .data(let piece) = try await task.receive(), items.pending <= messageMax {
        guard let data = items.add(piece) else { continue }
        let input = ["socket": id.wire, "data": data.wire]
        unread += data.count
        if unread < unreadMax {
          mailbox.post("socketMessage", input)
        } else {
          await withCheckedContinuation { mailbox.post("socketMessage", input, taken: $0) }
          unread = 0
        }
      }
    } catch {
      failure = error.localizedDescription
      // `receive` can fail just before URLSession records the peer's close code.
      if task.closeCode == .invalid { try? await Task.sleep(for: .milliseconds(100)) }
    }
    let reason = task.closeReason.map { String(decoding: $0, as: UTF8.self) }
    let code = closeCode(task.closeCode.rawValue, reason: reason ?? "")
    mailbox.post("socketClosed", ["socket": id.wire, "code": code.wire, "reason": (reason ?? failure).wire])
  }

  /// On Linux, Foundation reports every application's close code as 1003. The server's reason tells them apart.
  static func closeCode(_ reported: Int, reason: String) -> Int {
    let codes = [
      "suspended": 4103, "another connection is using this stream": 4202, "bad_token": 4300, "token expired": 4301,
      "revoked": 4302,
    ]
    return reported >= 4000 ? reported : codes[reason] ?? (reported == 0 ? 1006 : reported)
  }
}
