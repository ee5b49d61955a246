import Dispatch

/// The script's input queue. Any thread adds to it, and the engine's thread takes from it.
final class Mailbox: Sendable {
  private struct Entry {
    let input: Wire
    let taken: CheckedContinuation<Void, Never>?
  }

  private struct State {
    var arriving: [Entry] = []
    /// Older than `arriving`, and reversed.
    var leaving: [Entry] = []
    var closed = false
    var signalled = false
  }

  private let state = Locked(State())
  private let signal = DispatchSemaphore(value: 0)

  /// Adds an input. After `close`, only streams can ask for more.
  func post(_ type: String, _ fields: [String: Wire], taken: CheckedContinuation<Void, Never>? = nil) {
    var input = fields
    input["type"] = .string(type)
    let accepted = change { state in
      guard !state.closed || type == "more" else { return false }
      state.arriving.append(Entry(input: .object(input), taken: taken))
      return true
    }
    if !accepted { taken?.resume() }
  }

  func close() {
    change { $0.closed = true }
  }

  func take() -> Wire? {
    let entry = state.with { state in
      if state.leaving.isEmpty {
        swap(&state.leaving, &state.arriving)
        state.leaving.reverse()
      }
      return state.leaving.popLast()
    }
    entry?.taken?.resume()
    return entry?.input
  }

  /// Waits for input, or until the deadline. Returns false once the mailbox is closed and empty.
  func wait(until deadline: DispatchTime) -> Bool {
    let (empty, closed) = state.with { state in
      state.signalled = false
      return (state.arriving.isEmpty && state.leaving.isEmpty, state.closed)
    }
    if empty && closed { return false }
    _ = signal.wait(timeout: empty ? deadline : .now())
    return true
  }

  private func change<Result>(_ body: (inout State) -> Result) -> Result {
    state.with { state in
      if !state.signalled { signal.signal() }
      state.signalled = true
      return body(&state)
    }
  }
}
