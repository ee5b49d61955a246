import Foundation
import XCTest

@testable import Parley

final class WireTests: XCTestCase {
  private func parse(_ text: String, side: Data? = nil) throws -> Wire {
    try Wire(json: Array(text.utf8), side: side)
  }

  func testValuesSurviveARoundTrip() throws {
    let value = Wire.object([
      "\u{feff}\"": .string("\u{feff}\0\n\u{1f}\\ \u{2028} é 🍕"),
      "empty": .array([.object([:]), .array([]), .string("")]),
      "numbers": [0, -1, 0.5, 9_007_199_254_740_991, 1e300].wire, "flags": .array([.bool(true), .bool(false), .null]),
      "bytes": [Data([1, 2]), Data(), Data([0, 255])].wire,
    ])
    let (text, side) = value.json()
    XCTAssertEqual(try Wire(json: text, side: side), value)
  }

  func testEscapes() throws {
    XCTAssertEqual(try parse(#" "a\ud83c\udf55 \ud83c \b\f\n\r\t\/" "#), .string("a🍕 \u{fffd} \u{8}\u{c}\n\r\t/"))
  }

  func testMalformedTextIsRefused() {
    let texts = [
      "", "{", "[1", "[1 2]", "[1,]", #"{"a"}"#, #"{"a":1,}"#, #""a"#, #""\"#, #""\u12"#, #""\x""#, "nul", "inf", "1 1",
      #"{"$b":[1,2]}"#, #"{"$b":[-1,1]}"#, #"{"$b":[0,1e300]}"#,
    ]
    for text in texts { XCTAssertThrowsError(try parse(text, side: Data([1, 2])), text) }
  }

  func testMetadata() {
    let metadata: Metadata = ["order": 7, "tags": ["new", true, 1.5, .null], "nested": ["$b": [0, 1]]]
    XCTAssertEqual(Wire.metadata(metadata).metadata(), metadata)
    let deep = #"{"a":"# + String(repeating: "[", count: 1000) + String(repeating: "]", count: 1000) + "}"
    for text in [deep, "[]", "{"] { XCTAssertNil(Wire.string(text).metadata()) }
  }

  func testUnexpectedValuesFallBack() throws {
    XCTAssertEqual(try Int(wire: .number(1.8e19)), .max)
    XCTAssertEqual(try MessageKind(wire: .string("hologram")), .unknown)
    XCTAssertEqual(ParleyError(wire: .object(["code": .string("new_code")])).code, .refused)
  }

  func testItemsAreJoinedFromPiecesOfAnySize() {
    let items = [Data([1, 7]), Data([0]), Data([0xac, 0x02]) + Data(repeating: 0x80, count: 300), Data([2, 8, 9])]
    let all = Data(items.joined())
    let ends = Set(items.indices.map { items[...$0].joined().count })
    for size in 1...all.count {
      var (buffer, joined) = (ItemBuffer(), Data())
      for start in stride(from: 0, to: all.count, by: size) {
        guard let whole = buffer.add(all[start..<min(start + size, all.count)]) else { continue }
        joined += whole
        XCTAssertTrue(ends.contains(joined.count))
      }
      XCTAssertEqual(joined, all)
    }
  }
}
