#if canImport(CryptoKit)
  import CryptoKit
  import Foundation
  import Security

  extension Crypto {
    static func random(count: Int) throws -> Data {
      var bytes = [UInt8](repeating: 0, count: count)
      guard SecRandomCopyBytes(kSecRandomDefault, count, &bytes) == errSecSuccess else {
        throw HostError(message: "the system has no random bytes")
      }
      return Data(bytes)
    }

    /// Hashes the parts that `next` returns before nil.
    static func sha256(next: () throws -> Data?) throws -> Data {
      var hash = SHA256()
      while let part = try next() { hash.update(data: part) }
      return Data(hash.finalize())
    }

    static func seal(_ plaintext: Data, key: Data) throws -> (ciphertext: Data, tag: Data) {
      let box = try AES.GCM.seal(plaintext, using: SymmetricKey(data: key), nonce: AES.GCM.Nonce(data: nonce))
      return (box.ciphertext, box.tag)
    }

    /// Returns nil if the tag is wrong.
    static func open(_ ciphertext: Data, tag: Data, key: Data) throws -> Data? {
      let box = try AES.GCM.SealedBox(nonce: AES.GCM.Nonce(data: nonce), ciphertext: ciphertext, tag: tag)
      return try? AES.GCM.open(box, using: SymmetricKey(data: key))
    }
  }
#endif
