import Foundation

/// The system's cryptography. CryptoApple.swift and CryptoLinux.swift each implement `sha256`, `seal` and `open`.
enum Crypto {
  static let tagSize = 16
  /// Every attachment has a key of its own, so the nonce is constant.
  static let nonce = [UInt8](repeating: 0, count: 12)

  static func sha256(of data: Data) throws -> Data {
    var parts = [data]
    return try sha256 { parts.popLast() }
  }
}
