/// One stream of the script. It holds one item at a time: the script merges what a slow consumer has not taken.
final class Subscription: Sendable {
  private let engine: Engine
  private let id: Int
  private let items = Inbox<Wire>()

  init(_ engine: Engine, _ method: String, _ arguments: [Wire]) {
    self.engine = engine
    id = engine.calls.start(method, arguments) { [items] output in
      switch output {
      case .item(let item), .progress(let item):
        items.put(item)
      case .end(.failure(let error as ParleyError)) where error.code != .closed:
        items.put(last: .failure(error))
      case .end:
        items.put(last: nil)
      }
    }
  }

  deinit {
    engine.calls.cancel(id)
  }

  func next() async throws -> Wire? {
    defer { engine.calls.more(id) }
    return try await items.take { engine.calls.cancel(id) }
  }
}
