/// The app's own JSON object on a message or a conversation: at most 2,048 bytes when serialized.
public typealias Metadata = [String: JSONValue]

/// A value in ``Metadata``. Write it as a literal: `["order": 7, "tags": ["new"]]`.
public enum JSONValue: Sendable, Hashable {
  case null
  case bool(Bool)
  /// Integers are exact up to 2^53. Put larger ones in strings.
  case number(Double)
  case string(String)
  case array([JSONValue])
  case object([String: JSONValue])

  init(wire: Wire) {
    switch wire {
    case .null, .bytes: self = .null
    case .bool(let value): self = .bool(value)
    case .number(let value): self = .number(value)
    case .string(let value): self = .string(value)
    case .array(let items): self = .array(items.map(JSONValue.init(wire:)))
    case .object(let fields): self = .object(fields.mapValues(JSONValue.init(wire:)))
    }
  }

  var wire: Wire {
    switch self {
    case .null: .null
    case .bool(let value): .bool(value)
    case .number(let value): .number(value)
    case .string(let value): .string(value)
    case .array(let items): .array(items.map(\.wire))
    case .object(let fields): .object(fields.mapValues(\.wire))
    }
  }
}

extension JSONValue: ExpressibleByBooleanLiteral, ExpressibleByIntegerLiteral, ExpressibleByFloatLiteral,
  ExpressibleByStringInterpolation, ExpressibleByArrayLiteral, ExpressibleByDictionaryLiteral
{
  public init(booleanLiteral value: Bool) { self = .bool(value) }
  public init(integerLiteral value: Int) { self = .number(Double(value)) }
  public init(floatLiteral value: Double) { self = .number(value) }
  public init(stringLiteral value: String) { self = .string(value) }
  public init(arrayLiteral items: JSONValue...) { self = .array(items) }
  public init(dictionaryLiteral fields: (String, JSONValue)...) { self = .object(Dictionary(fields) { $1 }) }
}
