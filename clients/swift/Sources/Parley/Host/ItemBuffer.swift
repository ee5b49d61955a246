import Foundation

/// Joins pieces of WebSocket messages into whole items, each a varint length and that many bytes.
///
/// Foundation on Linux delivers a long message in pieces. Whole messages pass through unchanged.
struct ItemBuffer {
  private var bytes = Data()

  /// How many bytes wait for the rest of their item.
  var pending: Int { bytes.count }

  /// Returns the items that the piece completes, if there are any.
  mutating func add(_ piece: Data) -> Data? {
    bytes.append(piece)
    var end = 0
    while let next = endOfItem(at: end) { end = next }
    guard end > 0 else { return nil }
    defer { bytes = bytes.subdata(in: end..<bytes.count) }
    return bytes.prefix(end)
  }

  private func endOfItem(at start: Int) -> Int? {
    var length = 0
    for index in start..<min(start + 5, bytes.count) {
      length |= Int(bytes[index] & 0x7f) << (7 * (index - start))
      if bytes[index] < 0x80 { return length < bytes.count - index ? index + 1 + length : nil }
    }
    return nil
  }
}
