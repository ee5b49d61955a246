import Foundation

extension Wire {
  /// Parses JSON in UTF-8. With a side buffer, `{"$b":[offset,length]}` becomes bytes.
  ///
  /// Foundation's parsers differ between platforms, and some drop a string's leading U+FEFF. Message text must not change.
  package init(json: [UInt8], side: Data? = nil) throws {
    self = try json.withUnsafeBufferPointer { text in
      var parser = JSONParser(text: text, side: side)
      let value = try parser.value(depth: 0)
      guard parser.peek() == nil else { throw parser.malformed }
      return value
    }
  }
}

private struct JSONParser {
  /// Bounds the recursion, because other users choose how deep metadata nests.
  static let depthMax = 128

  let text: UnsafeBufferPointer<UInt8>
  let side: Data?
  var at = 0

  var malformed: ParleyError { ParleyError(.internal, "malformed JSON at byte \(at)") }

  /// Skips white space, and returns the next byte.
  mutating func peek() -> UInt8? {
    while at < text.count, text[at] <= 0x20 { at += 1 }
    return at < text.count ? text[at] : nil
  }

  mutating func value(depth: Int) throws -> Wire {
    guard depth <= Self.depthMax, let first = peek() else { throw malformed }
    if first == UInt8(ascii: "\"") { return .string(try string()) }
    if take("{") { return try object(depth: depth + 1) }
    if take("[") { return try array(depth: depth + 1) }
    let start = at
    while at < text.count, text[at] > 0x20, text[at] != 0x2c, text[at] != 0x5d, text[at] != 0x7d { at += 1 }
    switch String(decoding: UnsafeBufferPointer(rebasing: text[start..<at]), as: UTF8.self) {
    case "null": return .null
    case "true": return .bool(true)
    case "false": return .bool(false)
    case let word:
      guard let number = Double(word), number.isFinite else { throw malformed }
      return .number(number)
    }
  }

  private mutating func take(_ character: Unicode.Scalar) -> Bool {
    guard peek() == UInt8(ascii: character) else { return false }
    at += 1
    return true
  }

  private mutating func array(depth: Int) throws -> Wire {
    var items: [Wire] = []
    while !take("]") {
      guard items.isEmpty || take(",") else { throw malformed }
      items.append(try value(depth: depth))
    }
    return .array(items)
  }

  private mutating func object(depth: Int) throws -> Wire {
    var fields: [String: Wire] = [:]
    while !take("}") {
      guard fields.isEmpty || take(",") else { throw malformed }
      let name = try string()
      guard take(":") else { throw malformed }
      fields[name] = try value(depth: depth)
    }
    guard let side, let part = fields["$b"] else { return .object(fields) }
    let (offset, length): (Int, Int) = try (part[0].read(), part[1].read())
    guard offset >= 0, length >= 0, length <= side.count - offset else { throw malformed }
    return .bytes(side.subdata(in: offset..<offset + length))
  }

  private mutating func string() throws -> String {
    guard take("\"") else { throw malformed }
    var result = ""
    while true {
      let start = at
      while at < text.count, text[at] != 0x22, text[at] != 0x5c { at += 1 }
      result += String(decoding: UnsafeBufferPointer(rebasing: text[start..<at]), as: UTF8.self)
      guard at < text.count else { throw malformed }
      if take("\"") { return result }
      // A run of escapes is decoded together, which joins surrogate pairs.
      var units: [UInt16] = []
      while at < text.count, text[at] == 0x5c { units.append(try escape()) }
      result += String(decoding: units, as: UTF16.self)
    }
  }

  private mutating func escape() throws -> UInt16 {
    guard at + 1 < text.count else { throw malformed }
    at += 2
    switch Unicode.Scalar(text[at - 1]) {
    case "\"", "\\", "/": return UInt16(text[at - 1])
    case "b": return 8
    case "t": return 9
    case "n": return 10
    case "f": return 12
    case "r": return 13
    case "u":
      guard at + 4 <= text.count, let unit = UInt16(String(decoding: text[at..<at + 4], as: UTF8.self), radix: 16)
      else { throw malformed }
      at += 4
      return unit
    default: throw malformed
    }
  }
}
