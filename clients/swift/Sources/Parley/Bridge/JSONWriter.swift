import Foundation

extension Wire {
  /// Returns the value as JSON in UTF-8, and the side buffer that holds its bytes.
  package func json() -> (text: [UInt8], side: Data) {
    var writer = JSONWriter()
    writer.write(self)
    return (writer.text, writer.side)
  }
}

private struct JSONWriter {
  var text: [UInt8] = []
  var side = Data()

  mutating func write(_ value: Wire) {
    switch value {
    case .null:
      put("null")
    case .bool(let value):
      put(value ? "true" : "false")
    case .number(let value):
      put(Int(exactly: value)?.description ?? (value.isFinite ? value.description : "null"))
    case .string(let value):
      quote(value)
    case .bytes(let value):
      put("{\"$b\":[\(side.count),\(value.count)]}")
      side.append(value)
    case .array(let items):
      put("[")
      for (index, item) in items.enumerated() {
        if index > 0 { put(",") }
        write(item)
      }
      put("]")
    case .object(let fields):
      put("{")
      for (index, field) in fields.enumerated() {
        if index > 0 { put(",") }
        quote(field.key)
        put(":")
        write(field.value)
      }
      put("}")
    }
  }

  private mutating func put(_ string: String) {
    text.append(contentsOf: string.utf8)
  }

  private mutating func quote(_ string: String) {
    put("\"")
    for byte in string.utf8 {
      switch byte {
      case 0x22, 0x5c: text += [0x5c, byte]
      case ..<0x20: put((byte < 0x10 ? "\\u000" : "\\u00") + String(byte, radix: 16))
      default: text.append(byte)
      }
    }
    put("\"")
  }
}
