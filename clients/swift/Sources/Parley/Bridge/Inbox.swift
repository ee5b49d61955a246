/// Hands values from the engine's thread to tasks, in order.
final class Inbox<Value: Sendable>: Sendable {
  private struct State {
    var values: ArraySlice<Result<Value, any Error>> = []
    var takers: [CheckedContinuation<Value?, any Error>] = []
    var ended = false
  }

  private let state = Locked(State())

  func put(_ value: Value) {
    update { $0.values.append(.success(value)) }
  }

  /// Ends the inbox, after one more value or error if there is one.
  func put(last: Result<Value, any Error>?) {
    update { state in
      if let last { state.values.append(last) }
      state.ended = true
    }
  }

  /// Returns the next value, or nil after the last. If the task is cancelled, this calls `onCancel` and keeps waiting.
  func take(onCancel: @Sendable () -> Void) async throws -> Value? {
    try await withTaskCancellationHandler(
      operation: { try await withCheckedThrowingContinuation { taker in update { $0.takers.append(taker) } } },
      onCancel: onCancel)
  }

  private func update(_ change: (inout State) -> Void) {
    let ready = state.with { state in
      change(&state)
      var ready: [(CheckedContinuation<Value?, any Error>, Result<Value, any Error>?)] = []
      while !state.takers.isEmpty, state.ended || !state.values.isEmpty {
        ready.append((state.takers.removeFirst(), state.values.popFirst()))
      }
      if state.values.isEmpty { state.values = [] }
      return ready
    }
    // Not under the lock, which a cancellation handler takes while it holds the task's own.
    for (taker, result) in ready {
      if let result { taker.resume(with: result.map { $0 }) } else { taker.resume(returning: nil) }
    }
  }
}
