import Foundation
import Parley

extension Wire {
  /// Writes a public value of the SDK in the actor protocol's shape, from its stored properties.
  init(reflecting value: Any) {
    let mirror = Mirror(reflecting: value)
    if mirror.displayStyle == .optional {
      self = mirror.children.first.map { Wire(reflecting: $0.value) } ?? .null
    } else if let simple = Wire.simple(value) {
      self = simple
    } else if mirror.displayStyle == .collection {
      self = .array(mirror.children.map { Wire(reflecting: $0.value) })
    } else if mirror.displayStyle == .enum, let (label, payload) = mirror.children.first {
      self = .fields(Wire.properties(of: Mirror(reflecting: payload)).merging(["type": label.wire]) { $1 })
    } else {
      self = mirror.children.isEmpty ? .null : .fields(Wire.properties(of: mirror))
    }
  }

  /// Replaces `{"$base64":…}` with bytes.
  func decodingBase64() -> Wire {
    if case .string(let text) = self["$base64"] { return Data(base64Encoded: text).wire }
    switch self {
    case .array(let items): return .array(items.map { $0.decodingBase64() })
    case .object(let fields): return .object(fields.mapValues { $0.decodingBase64() })
    default: return self
    }
  }

  private static func simple(_ value: Any) -> Wire? {
    switch value {
    case let value as String: value.wire
    case let value as Bool: value.wire
    case let value as Int: value.wire
    case let value as Double: value.wire
    case let value as UInt64: String(value).wire
    case let value as Date: value.wire
    case let value as Data: .object(["$base64": value.base64EncodedString().wire])
    case let value as URL: value.absoluteString.wire
    case let value as Wire: value
    case let value as ClosedRange<Int>: value.wire
    case let value as Metadata: .metadata(value)
    case let value as any RawRepresentable: (value.rawValue as? String).wire
    default: nil
    }
  }

  private static func properties(of mirror: Mirror) -> [String: Wire] {
    var fields: [String: Wire] = [:]
    for case (let label?, let value) in mirror.children {
      fields[label.hasSuffix("ID") ? label.dropLast() + "d" : label] = Wire(reflecting: value)
    }
    // Swift has seconds where the protocol has milliseconds.
    if mirror.subjectType == Attachment.self, case .number(let seconds)? = fields["duration"] {
      fields["duration"] = .number((seconds * 1000).rounded())
    }
    return fields
  }
}
