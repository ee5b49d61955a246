#if os(Linux)
  import CCrypto
  import Foundation

  extension Crypto {
    static func random(count: Int) throws -> Data {
      var bytes = [UInt8](repeating: 0, count: count)
      try check(RAND_bytes(&bytes, Int32(count)))
      return Data(bytes)
    }

    /// Hashes the parts that `next` returns before nil.
    static func sha256(next: () throws -> Data?) throws -> Data {
      let context = EVP_MD_CTX_new()
      defer { EVP_MD_CTX_free(context) }
      try check(context == nil ? 0 : EVP_DigestInit_ex(context, EVP_sha256(), nil))
      while let part = try next() {
        try check(part.withUnsafeBytes { EVP_DigestUpdate(context, $0.baseAddress, $0.count) })
      }
      var digest = [UInt8](repeating: 0, count: 32)
      try check(EVP_DigestFinal_ex(context, &digest, nil))
      return Data(digest)
    }

    static func seal(_ plaintext: Data, key: Data) throws -> (ciphertext: Data, tag: Data) {
      try cipher(plaintext, key: key, encrypting: true) { context, ciphertext in
        var tag = [UInt8](repeating: 0, count: tagSize)
        try check(finish(context))
        try check(EVP_CIPHER_CTX_ctrl(context, EVP_CTRL_GCM_GET_TAG, Int32(tagSize), &tag))
        return (ciphertext, Data(tag))
      }
    }

    /// Returns nil if the tag is wrong.
    static func open(_ ciphertext: Data, tag: Data, key: Data) throws -> Data? {
      try cipher(ciphertext, key: key, encrypting: false) { context, plaintext in
        var tag = [UInt8](tag)
        try check(EVP_CIPHER_CTX_ctrl(context, EVP_CTRL_GCM_SET_TAG, Int32(tag.count), &tag))
        return finish(context) == 1 ? plaintext : nil
      }
    }

    private static func cipher<Result>(
      _ input: Data, key: Data, encrypting: Bool, then body: (OpaquePointer, Data) throws -> Result
    ) throws -> Result {
      guard key.count == 32 else { throw HostError(message: "the key has \(key.count) bytes, not 32") }
      guard var count = Int32(exactly: input.count) else { throw HostError(message: "the file exceeds 2 GiB") }
      guard let context = EVP_CIPHER_CTX_new() else { throw HostError(message: "out of memory") }
      defer { EVP_CIPHER_CTX_free(context) }
      try check(EVP_CipherInit_ex(context, EVP_aes_256_gcm(), nil, [UInt8](key), nonce, encrypting ? 1 : 0))
      var output = input
      if count > 0 {
        try output.withUnsafeMutableBytes { buffer in
          let start = buffer.bindMemory(to: UInt8.self).baseAddress
          try check(EVP_CipherUpdate(context, start, &count, start, count))
        }
      }
      return try body(context, output)
    }

    /// GCM has no final block, so this only computes or checks the tag.
    private static func finish(_ context: OpaquePointer) -> Int32 {
      var unused = [UInt8](repeating: 0, count: 16)
      var count: Int32 = 0
      return EVP_CipherFinal_ex(context, &unused, &count)
    }

    private static func check(_ result: Int32) throws {
      guard result == 1 else { throw HostError(message: "libcrypto failed") }
    }
  }
#endif
