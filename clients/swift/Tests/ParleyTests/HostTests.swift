import Foundation
import XCTest

@testable import Parley

final class HostTests: ParleyTestCase {
  private func hex(_ data: Data) -> String {
    data.map { String(format: "%02x", $0) }.joined()
  }

  func testDigest() throws {
    let file = directory.appendingPathComponent("file")
    try Data(repeating: 0x61, count: 1_000_000).write(to: file)
    let (size, sha256) = try Files.digest(file)
    XCTAssertEqual(size, 1_000_000)
    XCTAssertEqual(hex(sha256), "cdc76e5c9914fb9281a1c7e284d73e67f1809a48a497200e046d39ccc7112cd0")
    XCTAssertEqual(
      hex(try Crypto.sha256(of: Data())), "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855")
  }

  /// The vectors are test cases 13 and 14 of the GCM specification.
  func testEncryption() throws {
    let (plain, sealed) = (directory.appendingPathComponent("plain"), directory.appendingPathComponent("sealed"))
    let key = Data(count: 32)
    let vectors = [
      0: "530f8afbc74536b9a963b4f1c4cb738b", 16: "cea7403d4d606b6e074ec5d3baf39d18d0d1c8a799996bf0265b98b5d48ab919",
    ]
    for (size, expected) in vectors {
      try Data(count: size).write(to: plain)
      try Files.encrypt(plain, to: sealed, key: key)
      XCTAssertEqual(hex(try Data(contentsOf: sealed)), expected)
      try Files.remove(plain)
      XCTAssertFalse(try Files.decrypt(sealed, to: plain, key: Data(repeating: 1, count: 32)))
      XCTAssertFalse(FileManager.default.fileExists(atPath: plain.path))
      XCTAssertTrue(try Files.decrypt(sealed, to: plain, key: key))
      XCTAssertEqual(try Data(contentsOf: plain), Data(count: size))
    }
    try Data(count: 15).write(to: sealed)
    XCTAssertFalse(try Files.decrypt(sealed, to: plain, key: key))
  }

  func testFileErrorsHaveCodes() throws {
    let missing = directory.appendingPathComponent("missing")
    try Files.remove(missing)
    XCTAssertThrowsError(try Files.digest(missing)) { XCTAssertEqual(HostError($0).code, "ENOENT") }
    XCTAssertThrowsError(try Data(contentsOf: missing)) { XCTAssertEqual(HostError($0).code, "ENOENT") }
    #if os(Linux)
      let full = try FileHandle(forWritingTo: URL(fileURLWithPath: "/dev/full"))
      XCTAssertThrowsError(try full.write(contentsOf: Data([1]))) { XCTAssertEqual(HostError($0).code, "ENOSPC") }
    #endif
  }

  func testACopyMovesIntoAnotherDirectory() throws {
    let (photo, part) = (directory.appendingPathComponent("photo"), directory.appendingPathComponent("part"))
    let target = directory.appendingPathComponent("outbox/photo")
    let bytes = Data(repeating: 7, count: 2_000_001)
    try bytes.write(to: photo)
    try Files.makeDirectory(target.deletingLastPathComponent())
    try Data([1]).write(to: target)
    try Files.copy(photo, to: part)
    try Files.rename(part, to: target)
    XCTAssertThrowsError(try Files.rename(part, to: target)) { XCTAssertEqual(HostError($0).code, "ENOENT") }
    XCTAssertThrowsError(try Files.copy(part, to: target)) { XCTAssertEqual(HostError($0).code, "ENOENT") }
    XCTAssertEqual(try Data(contentsOf: target), bytes)
    #if os(Linux)
      XCTAssertThrowsError(try Files.copy(photo, to: URL(fileURLWithPath: "/dev/full"))) {
        XCTAssertEqual(HostError($0).code, "ENOSPC")
      }
    #endif
  }

  func testAFailedTransactionRollsBack() throws {
    let database = try Database(path: directory.appendingPathComponent("test.db").path)
    try database.query("CREATE TABLE t (k INTEGER PRIMARY KEY, v)")
    let insert = { (row: [Wire]) in Wire.object(["sql": .string("INSERT INTO t VALUES (?, ?)"), "params": .array(row)])
    }
    let rows: [[Wire]] = [
      [1.wire, .null], [2.wire, "'; é🍕".wire], [3.wire, "".wire], [9_007_199_254_740_991.wire, Data([0, 1]).wire],
    ]
    try database.run(rows.map(insert))
    XCTAssertThrowsError(try database.run([insert([4.wire, .null]), insert(rows[0])])) {
      XCTAssertEqual(HostError($0).resultCode, 19)
    }
    XCTAssertEqual(try database.query("SELECT * FROM t ORDER BY k"), rows.map(Wire.array))
  }
}
