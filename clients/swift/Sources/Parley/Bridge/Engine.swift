import Foundation

/// Runs the core script on a thread of its own, until `stop` or until nothing refers to it.
final class Engine: Sendable {
  typealias TokenProvider = @Sendable () async throws -> String

  let calls = Calls()
  private let running = DispatchGroup()

  init(token: TokenProvider? = nil) {
    running.enter()
    let thread = Thread { [calls, running] in
      Thread.current.name = "Parley"
      var failure: any Error = ParleyError.closed
      do {
        try releasingTemporaries { try Engine.run(calls, token: token) }
      } catch {
        failure = error
      }
      calls.fail(failure)
      running.leave()
    }
    #if canImport(Darwin)
      thread.qualityOfService = .userInitiated
    #endif
    // The threads of dispatch queues have only 512 KiB on iOS.
    thread.stackSize = 4 << 20
    thread.start()
  }

  deinit {
    calls.drain()
  }

  /// Returns when the thread has closed the databases and released the script.
  func stop() async {
    calls.drain()
    await withCheckedContinuation { continuation in
      running.notify(queue: .global()) { continuation.resume() }
    }
  }

  private static func run(_ calls: Calls, token: TokenProvider?) throws {
    let host = Host(calls: calls, token: token)
    defer { host.close() }
    let script = Script(perform: host.answer)
    try releasingTemporaries {
      try script.evaluate(String(decoding: Files.resource("parley-core", "js"), as: UTF8.self))
    }
    // A due `wake` means that the script holds input which it has taken and not handled.
    while calls.mailbox.wait(until: host.wake) || host.wake <= .now() {
      if host.wake <= .now() { host.wake = .distantFuture }
      try releasingTemporaries { try script.evaluate("__parley.pump()") }
    }
  }

  /// Calls a method of the script.
  ///
  /// The call is queued before the caller's actor is left, so calls from one actor start in their order.
  /// A call that is not `cancellable` runs to its end and reports its outcome.
  func call<Value: WireReadable & Sendable>(
    _ method: String, _ arguments: [Wire], cancellable: Bool = true,
    progress: (@Sendable (Wire) throws -> Void)? = nil, isolation: isolated (any Actor)?, as type: Value.Type
  ) async throws -> Value {
    if cancellable { try Task.checkCancellation() }
    // The app's progress callback runs on this queue, and the result follows it there.
    let queue = progress.map { _ in DispatchQueue(label: "Parley.progress") }
    let outcome = Inbox<Value>()
    let id = calls.start(method, arguments) { output in
      switch output {
      case .progress(let value), .item(let value):
        queue?.async { try? progress?(value) }
      case .end(let result):
        let value = Result { try Value(wire: result.get()) }
        if let queue { queue.async { outcome.put(last: value) } } else { outcome.put(last: value) }
      }
    }
    // The handler also keeps the engine alive until the call ends.
    let value = try await outcome.take { if cancellable { self.calls.cancel(id) } }
    guard let value else { throw ParleyError.closed }
    return value
  }

  /// Starts a stream of the script. It ends when the client closes, or when its consumer cancels or drops it.
  func stream<Element: WireReadable & Sendable>(_ method: String, _ arguments: [Wire]) -> AsyncThrowingStream<
    Element, any Error
  > {
    let subscription = Subscription(self, method, arguments)
    return AsyncThrowingStream { try await subscription.next().map(Element.init(wire:)) }
  }

  /// Starts a stream that has no arguments, and so cannot be refused for them.
  func stream<Element: WireReadable & Sendable>(_ method: String) -> AsyncStream<Element> {
    let subscription = Subscription(self, method, [])
    return AsyncStream {
      do {
        return try await subscription.next().map(Element.init(wire:))
      } catch {
        logFault("the stream \(method) ended: \(error)")
        return nil
      }
    }
  }
}

/// Adapts an app's progress callback to the script's reports.
func reporter<Value: WireReadable>(_ progress: (@Sendable (Value) -> Void)?) -> (@Sendable (Wire) throws -> Void)? {
  guard let progress else { return nil }
  return { progress(try $0.read()) }
}

/// Frees the Objective-C objects that the body leaves behind. The engine's thread has no run loop to do that.
func releasingTemporaries<Result>(_ body: () throws -> Result) rethrows -> Result {
  #if canImport(ObjectiveC)
    try autoreleasepool(invoking: body)
  #else
    try body()
  #endif
}
