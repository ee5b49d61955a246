import Foundation

#if os(Linux)
  import CSQLite
#else
  import SQLite3
#endif

/// One SQLite connection, which closes when it is released.
final class Database {
  private static let cachedMax = 64
  /// `SQLITE_TRANSIENT`, which Swift cannot import: SQLite copies the value.
  private static var transient: sqlite3_destructor_type { unsafeBitCast(-1, to: sqlite3_destructor_type.self) }

  private var connection: OpaquePointer?
  private var statements: [String: OpaquePointer] = [:]

  init(path: String) throws {
    try check(sqlite3_open_v2(path, &connection, SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE, nil))
  }

  deinit {
    forgetStatements()
    sqlite3_close(connection)
  }

  /// Runs `{sql, params}` objects in one transaction.
  func run(_ batch: [Wire]) throws {
    try query("BEGIN IMMEDIATE")
    do {
      for statement in batch { try query(statement["sql"].read(), statement["params"].read()) }
      try query("COMMIT")
    } catch {
      // After some errors SQLite has rolled back already, and this fails.
      _ = try? query("ROLLBACK")
      throw error
    }
  }

  @discardableResult
  func query(_ sql: String, _ parameters: [Wire] = []) throws -> [Wire] {
    let statement = try prepare(sql)
    defer {
      sqlite3_reset(statement)
      sqlite3_clear_bindings(statement)
      // Some pragmas take effect when they are prepared.
      if sql.hasPrefix("PRAGMA") { sqlite3_finalize(statements.removeValue(forKey: sql)) }
    }
    for (index, value) in parameters.enumerated() { try check(bind(value, to: statement, at: Int32(index + 1))) }
    var rows: [Wire] = []
    while true {
      let result = sqlite3_step(statement)
      if result == SQLITE_DONE { return rows }
      if result != SQLITE_ROW { try check(result) }
      rows.append(.array((0..<sqlite3_column_count(statement)).map { column($0, of: statement) }))
    }
  }

  private func prepare(_ sql: String) throws -> OpaquePointer? {
    if let statement = statements[sql] { return statement }
    if statements.count >= Self.cachedMax { forgetStatements() }
    var statement: OpaquePointer?
    try check(sqlite3_prepare_v2(connection, sql, -1, &statement, nil))
    statements[sql] = statement
    return statement
  }

  private func forgetStatements() {
    for statement in statements.values { sqlite3_finalize(statement) }
    statements = [:]
  }

  private func bind(_ value: Wire, to statement: OpaquePointer?, at index: Int32) -> Int32 {
    switch value {
    case .null:
      return sqlite3_bind_null(statement, index)
    case .number(let number):
      guard let integer = Int64(exactly: number) else { return sqlite3_bind_double(statement, index, number) }
      return sqlite3_bind_int64(statement, index, integer)
    case .string(let text):
      return sqlite3_bind_text(statement, index, text, Int32(clamping: text.utf8.count), Self.transient)
    case .bytes(let bytes) where bytes.isEmpty:
      return sqlite3_bind_zeroblob(statement, index, 0)
    case .bytes(let bytes):
      return bytes.withUnsafeBytes {
        sqlite3_bind_blob64(statement, index, $0.baseAddress, sqlite3_uint64($0.count), Self.transient)
      }
    case .bool, .array, .object:
      return SQLITE_MISMATCH
    }
  }

  private func column(_ index: Int32, of statement: OpaquePointer?) -> Wire {
    let type = sqlite3_column_type(statement, index)
    if type == SQLITE_NULL { return .null }
    if type == SQLITE_INTEGER || type == SQLITE_FLOAT { return .number(sqlite3_column_double(statement, index)) }
    let start = sqlite3_column_blob(statement, index)
    let bytes = UnsafeRawBufferPointer(
      start: start, count: start == nil ? 0 : Int(sqlite3_column_bytes(statement, index)))
    return type == SQLITE_BLOB ? .bytes(Data(bytes)) : .string(String(decoding: bytes, as: UTF8.self))
  }

  private func check(_ result: Int32) throws {
    guard result != SQLITE_OK else { return }
    throw HostError(message: String(cString: sqlite3_errmsg(connection)), resultCode: Int(result))
  }
}
