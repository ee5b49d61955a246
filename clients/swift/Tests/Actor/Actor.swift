// The conformance actor: it calls the SDK's public API on request. See clients/conformance/README.md.
import Foundation
import Parley
import ParleyNotifications

typealias Action = @MainActor (Request) async throws -> any Sendable

@MainActor
struct Request {
  let name: String
  let args: Wire

  func client() throws -> ParleyClient {
    guard let client = ConformanceActor.clients[name] else { throw ParleyError(.closed, "no client \(name)") }
    return client
  }

  func writer() throws -> ReplyWriter {
    guard let writer = ConformanceActor.writers[name] else { throw ParleyError(.closed, "no reply of \(name)") }
    return writer
  }
}

@main
@MainActor
enum ConformanceActor {
  static var clients: [String: ParleyClient] = [:]
  static var writers: [String: ReplyWriter] = [:]
  private static var tokenWaiters: [String: [CheckedContinuation<String, Never>]] = [:]

  static func main() async throws {
    var actions: [String: Action] = [:]
    addGeneratedActions(to: &actions)
    addOwnActions(to: &actions)
    for await line in inputLines() {
      let input = try Wire(json: Array(line.utf8)).decodingBase64()
      let name = try input["client"].read(or: "")
      if case .string(let token) = input["token"] {
        if tokenWaiters[name]?.isEmpty == false { tokenWaiters[name]?.removeFirst().resume(returning: token) }
        continue
      }
      let action = actions[try input["method"].read()]
      Task { await run(action, Request(name: name, args: input["args"]), id: input["id"]) }
    }
  }

  private static func inputLines() -> AsyncStream<String> {
    let (lines, continuation) = AsyncStream.makeStream(of: String.self)
    Thread.detachNewThread {
      while let line = readLine() { continuation.yield(line) }
      continuation.finish()
    }
    return lines
  }

  private static func run(_ action: Action?, _ request: Request, id: Wire) async {
    do {
      guard let action else { throw CocoaError(.featureUnsupported) }
      emit(["id": id, "result": Wire(reflecting: try await action(request))])
    } catch let error as ParleyError {
      emit(["id": id, "error": Wire(reflecting: error)])
    } catch {
      emit(["id": id, "error": .object(["code": "untyped".wire, "message": "\(error)".wire])])
    }
  }

  private static func emit(_ fields: [String: Wire]) {
    try? FileHandle.standardOutput.write(contentsOf: Wire.fields(fields).json().text + [0x0a])
  }

  private static func token(for name: String) async -> String {
    await withCheckedContinuation { waiter in
      tokenWaiters[name, default: []].append(waiter)
      emit(["client": name.wire, "needToken": true.wire])
    }
  }

  private static func open(_ name: String, _ options: Wire) async throws {
    tokenWaiters[name] = []
    let client = try await ParleyClient.open(
      url: options["url"].read(), directory: options["directory"].file(), options: options.read()
    ) { await token(for: name) }
    clients[name] = client
    let events = client.events()
    Task {
      for await event in events { emit(["client": name.wire, "event": Wire(reflecting: event)]) }
    }
  }

  private static func addOwnActions(to actions: inout [String: Action]) {
    actions["open"] = { try await open($0.name, $0.args[0]) }
    actions["close"] = { request in
      writers[request.name] = nil
      await clients.removeValue(forKey: request.name)?.close()
      return ()
    }
    actions["erase"] = { try await $0.client().erase() }
    actions["logOut"] = { try await $0.client().logOut(force: $0.args[0]["force"].read(or: false)) }
    actions["state"] = { request in
      let client = try request.client()
      return (user: client.user, device: client.device, connection: client.connection, restored: client.restored)
    }
    actions["firstTimeline"] = { request in
      for try await state in try request.client().timeline(of: request.args[0].read()) where !state.loading {
        return state
      }
      throw ParleyError(.closed, "the timeline has ended")
    }
    actions["replyStart"] = { request in
      writers[request.name] = try await request.client().streamReply(in: request.args[0].read())
      return try await request.writer().seq()
    }
    actions["replyAppend"] = { try await $0.writer().append($0.args[0].read()) }
    actions["replyFinish"] = { try await $0.writer().finish() }
    actions["memory"] = { _ in Wire.object([:]) }
    actions["notificationOf"] = { request in
      let json = Data(try request.args[0].read(String.self).utf8)
      let payload = try JSONSerialization.jsonObject(with: json, options: .fragmentsAllowed)
      var texts = PushNotification.Texts()
      texts.newMessage = try request.args[1]["newMessage"].read(or: texts.newMessage)
      texts.openApp = try request.args[1]["openApp"].read(or: texts.openApp)
      return PushNotification(userInfo: payload as? [String: Any] ?? [:], texts: texts)
    }
  }
}
