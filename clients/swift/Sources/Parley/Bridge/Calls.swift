/// The calls and streams in progress. It routes the script's output to them.
final class Calls: Sendable {
  enum Output {
    case progress(Wire)
    case item(Wire)
    case end(Result<Wire, any Error>)
  }

  typealias Receiver = @Sendable (Output) -> Void

  private struct State {
    var receivers: [Int: Receiver] = [:]
    /// The streams that have delivered an item and have not asked for the next.
    var waiting: Set<Int> = []
    var lastID = 0
    var draining = false
    var failure: (any Error)?
  }

  let mailbox = Mailbox()
  /// The client's properties, as the script last reported them.
  let properties = Locked<ClientState?>(nil)
  private let state = Locked(State())

  /// Queues a call and returns its number. The receiver gets exactly one `end`.
  func start(_ method: String, _ arguments: [Wire], receiver: @escaping Receiver) -> Int {
    let (id, failure) = state.with { state in
      state.lastID += 1
      if state.failure == nil { state.receivers[state.lastID] = receiver }
      return (state.lastID, state.failure)
    }
    if let failure {
      receiver(.end(.failure(failure)))
    } else {
      mailbox.post("call", ["id": id.wire, "method": method.wire, "args": .array(arguments)])
    }
    return id
  }

  func cancel(_ id: Int) {
    if end(id, .failure(CancellationError())) { mailbox.post("cancel", ["id": id.wire]) }
  }

  /// Asks for a stream's next item.
  func more(_ id: Int) {
    if state.with({ $0.waiting.remove(id) }) != nil { mailbox.post("more", ["id": id.wire]) }
  }

  /// Handles one of the bridge's output operations.
  func receive(_ operation: String, _ request: Wire) throws {
    if operation == "state" {
      let value: ClientState = try request["value"].read()
      return properties.with { $0 = value }
    }
    let id: Int = try request["id"].read()
    switch operation {
    case "result":
      end(id, .success(request["value"]))
    case "error":
      end(id, .failure(ParleyError(wire: request["error"])))
    case "progress":
      state.with { $0.receivers[id] }?(.progress(request["value"]))
    default:
      let (receiver, draining) = state.with { state in
        if state.receivers[id] != nil { state.waiting.insert(id) }
        return (state.receivers[id], state.draining)
      }
      receiver?(.item(request["value"]))
      if draining { more(id) }
    }
  }

  /// Stops taking input, and fetches the items that the script still holds for slow consumers.
  func drain() {
    let waiting = state.with { state in
      state.draining = true
      return state.waiting
    }
    for id in waiting { more(id) }
    mailbox.close()
  }

  /// Fails all calls, also future ones.
  func fail(_ error: any Error) {
    let ids = state.with { state in
      state.failure = error
      return Array(state.receivers.keys)
    }
    for id in ids { end(id, .failure(error)) }
    mailbox.close()
    while mailbox.take() != nil {}
  }

  @discardableResult
  private func end(_ id: Int, _ result: Result<Wire, any Error>) -> Bool {
    let receiver = state.with { state in
      state.waiting.remove(id)
      return state.receivers.removeValue(forKey: id)
    }
    receiver?(.end(result))
    return receiver != nil
  }
}
