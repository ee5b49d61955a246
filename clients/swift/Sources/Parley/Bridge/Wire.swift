import Foundation

/// A value that crosses the bridge: JSON, and bytes. See docs/internals/bridge.md.
package enum Wire: Sendable, Equatable {
  case null
  case bool(Bool)
  case number(Double)
  case string(String)
  case bytes(Data)
  case array([Wire])
  case object([String: Wire])

  /// A field of an object, or `null`.
  package subscript(name: String) -> Wire {
    if case .object(let fields) = self { fields[name] ?? .null } else { .null }
  }

  /// An element of an array, or `null`.
  package subscript(index: Int) -> Wire {
    if case .array(let items) = self, items.indices.contains(index) { items[index] } else { .null }
  }

  /// Makes an object of the fields that are not `null`.
  package static func fields(_ fields: [String: Wire]) -> Wire {
    .object(fields.filter { if case .null = $0.value { false } else { true } })
  }

  package static func milliseconds(_ interval: TimeInterval?) -> Wire {
    interval.map { .number(($0 * 1000).rounded()) } ?? .null
  }

  package static func seconds(_ interval: TimeInterval?) -> Wire {
    interval.map { .number($0.rounded(.up)) } ?? .null
  }

  package func read<Value: WireReadable>(_ type: Value.Type = Value.self) throws -> Value {
    try Value(wire: self)
  }

  package func read<Value: WireReadable>(or absent: Value) throws -> Value {
    try read(Value?.self) ?? absent
  }

  package func file() throws -> URL {
    URL(fileURLWithPath: try read())
  }

  package func optionalFile() throws -> URL? {
    self == .null ? nil : try file()
  }

  package static func path(_ file: URL?) throws -> Wire {
    guard file?.isFileURL != false else { throw ParleyError(.badRequest, "expected a file URL") }
    return (file?.absoluteURL.path).wire
  }

  package func milliseconds() throws -> TimeInterval {
    try read(Double.self) / 1000
  }

  /// Reads metadata. Other users write it, so what cannot be parsed counts as absent.
  package func metadata() -> Metadata? {
    guard case .string(let text) = self, let parsed = try? Wire(json: Array(text.utf8)),
      case .object(let fields) = JSONValue(wire: parsed)
    else { return nil }
    return fields
  }

  package static func metadata(_ metadata: Metadata?) -> Wire {
    metadata.map { .string(String(decoding: JSONValue.object($0).wire.json().text, as: UTF8.self)) } ?? .null
  }
}

package protocol WireReadable {
  init(wire: Wire) throws
}

package protocol WireWritable {
  var wire: Wire { get }
}

func unexpected(_ type: Any.Type) -> ParleyError {
  ParleyError(.internal, "the SDK expected a value of type \(type)")
}

extension Wire: WireReadable {
  package init(wire: Wire) { self = wire }
}

extension Bool: WireReadable, WireWritable {
  package init(wire: Wire) throws {
    guard case .bool(let value) = wire else { throw unexpected(Self.self) }
    self = value
  }
  package var wire: Wire { .bool(self) }
}

extension Double: WireReadable, WireWritable {
  package init(wire: Wire) throws {
    guard case .number(let value) = wire else { throw unexpected(Self.self) }
    self = value
  }
  package var wire: Wire { .number(self) }
}

extension Int: WireReadable, WireWritable {
  /// Clamps, so that a huge number in another user's message cannot make a conversation unreadable.
  package init(wire: Wire) throws {
    let value = try Double(wire: wire)
    self = Int(exactly: value.rounded()) ?? (value < 0 ? .min : .max)
  }
  package var wire: Wire { .number(Double(self)) }
}

extension UInt64: WireReadable {
  package init(wire: Wire) throws {
    guard let value = UInt64(try String(wire: wire)) else { throw unexpected(Self.self) }
    self = value
  }
}

extension String: WireReadable, WireWritable {
  package init(wire: Wire) throws {
    guard case .string(let value) = wire else { throw unexpected(Self.self) }
    self = value
  }
  package var wire: Wire { .string(self) }
}

extension Data: WireReadable, WireWritable {
  package init(wire: Wire) throws {
    guard case .bytes(let value) = wire else { throw unexpected(Self.self) }
    self = value
  }
  package var wire: Wire { .bytes(self) }
}

extension Date: WireReadable, WireWritable {
  package init(wire: Wire) throws { self.init(timeIntervalSince1970: try wire.milliseconds()) }
  package var wire: Wire { .milliseconds(timeIntervalSince1970) }
}

extension URL: WireReadable {
  package init(wire: Wire) throws {
    guard let url = URL(string: try wire.read()) else { throw ParleyError(.badRequest, "the address is not a URL") }
    self = url
  }
}

extension Array: WireReadable where Element: WireReadable {
  package init(wire: Wire) throws {
    guard case .array(let items) = wire else { throw unexpected(Self.self) }
    self = try items.map(Element.init(wire:))
  }
}

extension Array: WireWritable where Element: WireWritable {
  package var wire: Wire { .array(map(\.wire)) }
}

extension Optional: WireReadable where Wrapped: WireReadable {
  package init(wire: Wire) throws {
    if case .null = wire { self = nil } else { self = .some(try Wrapped(wire: wire)) }
  }
}

extension Optional: WireWritable where Wrapped: WireWritable {
  package var wire: Wire { self?.wire ?? .null }
}

extension ClosedRange: WireReadable, WireWritable where Bound == Int {
  package init(wire: Wire) throws {
    let (from, to): (Int, Int) = try (wire["from"].read(), wire["to"].read())
    guard from <= to else { throw unexpected(Self.self) }
    self = from...to
  }
  package var wire: Wire { .object(["from": lowerBound.wire, "to": upperBound.wire]) }
}
