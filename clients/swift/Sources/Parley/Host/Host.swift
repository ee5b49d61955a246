import Foundation

/// Performs the script's operations, as docs/internals/bridge.md specifies them. It stays on the engine's thread.
final class Host {
  /// When the script's next timer is due.
  var wake = DispatchTime.distantFuture

  private let calls: Calls
  private let token: Engine.TokenProvider?
  private let started = ContinuousClock.now
  private var databases: [Int: Database] = [:]
  private var modules: [Int: MLS] = [:]
  private var sockets: [Int: Socket] = [:]
  private var tasks: [Int: Task<Void, Never>] = [:]

  init(calls: Calls, token: Engine.TokenProvider?) {
    self.calls = calls
    self.token = token
  }

  func close() {
    for task in tasks.values { task.cancel() }
    for socket in sockets.values { socket.close(code: 1001) }
    (tasks, sockets, databases, modules) = ([:], [:], [:], [:])
  }

  func answer(_ request: Wire) -> Wire {
    do {
      return .fields(["value": try releasingTemporaries { try perform(request) }])
    } catch {
      return .object(["error": HostError(error).wire])
    }
  }

  private func perform(_ request: Wire) throws -> Wire {
    let operation: String = try request["op"].read()
    switch operation {
    case "next": return next()
    case "wake": wake = .now() + min(try request["ms"].milliseconds(), 86_400)
    case "now": return .number(started.duration(to: .now) / .milliseconds(1))
    case "random": return try Crypto.random(count: request["size"].read()).wire
    case "sha256": return try Crypto.sha256(of: request["data"].read(Data.self)).wire
    case "log": logFault(try request["message"].read())

    case "mlsKind": return .string("native")
    case "mlsOpen": modules[try request["mls"].read()] = try MLS()
    case "mlsCall": return try module(request).call(request["data"].read()).wire
    case "mlsClose": modules[try request["mls"].read()] = nil

    case "sqlOpen": databases[try request["db"].read()] = try Database(path: request["path"].read())
    case "sqlRun": try database(request).run(request["statements"].read())
    case "sqlQuery": return try .array(database(request).query(request["sql"].read(), request["params"].read()))
    case "sqlClose": databases[try request["db"].read()] = nil

    case "makeDirectory": try Files.makeDirectory(request["path"].file())
    case "remove": try Files.remove(request["path"].file())
    case "rename": try Files.rename(request["from"].file(), to: request["to"].file())
    case "size": return try Files.size(request["path"].file()).wire
    case "read": return try Data(contentsOf: request["path"].file()).wire
    case "write": try request["data"].read(Data.self).write(to: request["path"].file())

    case "socketOpen":
      let id: Int = try request["socket"].read()
      sockets[id] = try Socket(
        id: id, url: request["url"].read(), protocols: request["protocols"].read(), calls.mailbox)
    case "socketSend": try sockets[request["socket"].read()]?.send(request["data"].read())
    case "socketClose":
      try sockets.removeValue(forKey: request["socket"].read())?.close(code: request["code"].read(Int?.self) ?? 1000)

    case "token", "readAt", "writeAt", "copy", "digest", "encrypt", "decrypt", "upload", "download", "post":
      try startTask(operation, request)
    case "abort": tasks[try request["task"].read()]?.cancel()
    case "result", "error", "progress", "item", "state": try calls.receive(operation, request)
    default: throw HostError(message: "unknown operation \(operation)")
    }
    return .null
  }

  /// Takes the oldest input, and forgets the task or socket whose end it reports.
  private func next() -> Wire {
    let input = calls.mailbox.take() ?? .null
    switch (input["type"], input["task"], input["socket"]) {
    case (.string("done"), .number(let id), _): tasks[Int(id)] = nil
    case (.string("socketClosed"), _, .number(let id)): sockets.removeValue(forKey: Int(id))?.close(code: 1000)
    default: break
    }
    return input
  }

  private func database(_ request: Wire) throws -> Database {
    guard let database = databases[try request["db"].read()] else { throw HostError(message: "the database is closed") }
    return database
  }

  private func module(_ request: Wire) throws -> MLS {
    guard let module = modules[try request["mls"].read()] else {
      throw HostError(message: "the MLS instance is closed")
    }
    return module
  }

  private func startTask(_ operation: String, _ request: Wire) throws {
    let id: Int = try request["task"].read()
    tasks[id] = Task.detached { [mailbox = calls.mailbox, token] in
      do {
        let value = try await Host.work(operation, request, token: token) { done, size in
          mailbox.post("moved", ["task": id.wire, "done": done.wire, "size": size.wire])
        }
        mailbox.post("done", ["task": id.wire, "value": value])
      } catch {
        mailbox.post("done", ["task": id.wire, "error": HostError(error).wire])
      }
    }
  }

  private static func work(
    _ operation: String, _ request: Wire, token: Engine.TokenProvider?, moved: @escaping Transfer.Progress
  ) async throws -> Wire {
    switch operation {
    case "token":
      return try await token?().wire ?? .null
    case "upload":
      return try await Transfer.upload(
        request["path"].file(), to: request["url"].read(), type: request["contentType"].read(), progress: moved
      ).wire
    case "download":
      let (status, type) = try await Transfer.download(
        request["url"].read(), to: request["path"].file(), progress: moved)
      return .object(["status": status.wire, "type": type.wire])
    case "post":
      return try await Transfer.post(
        request["text"].read(), to: request["url"].read(), token: request["token"].read(),
        file: request["path"].file(), progress: moved
      ).wire
    case "digest":
      return try await Files.inBackground {
        let (size, sha256) = try Files.digest(request["path"].file())
        return .object(["size": size.wire, "sha256": sha256.wire])
      }
    case "readAt":
      return try await Files.inBackground {
        try Files.read(request["path"].file(), at: request["offset"].read(), count: request["size"].read()).wire
      }
    case "writeAt":
      return try await Files.inBackground {
        try Files.write(request["data"].read(), to: request["path"].file(), at: request["offset"].read())
        return .null
      }
    case "copy":
      return try await Files.inBackground {
        try Files.copy(request["from"].file(), to: request["to"].file())
        return .null
      }
    case "encrypt":
      return try await Files.inBackground {
        try Files.encrypt(request["from"].file(), to: request["to"].file(), key: request["key"].read())
        return .null
      }
    default:
      return try await Files.inBackground {
        try Files.decrypt(request["from"].file(), to: request["to"].file(), key: request["key"].read()).wire
      }
    }
  }
}
