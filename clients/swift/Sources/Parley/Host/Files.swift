import Foundation

/// The file operations of the script.
enum Files {
  /// Serial, so that only one attachment at a time is encrypted in memory.
  private static let queue = DispatchQueue(label: "Parley.files", qos: .userInitiated)

  /// Runs blocking work outside the threads of Swift's tasks.
  static func inBackground(_ work: @escaping @Sendable () throws -> Wire) async throws -> Wire {
    try await withCheckedThrowingContinuation { continuation in
      queue.async { continuation.resume(with: Result { try releasingTemporaries(work) }) }
    }
  }

  static func resource(_ name: String, _ suffix: String) throws -> Data {
    guard let url = Bundle.module.url(forResource: name, withExtension: suffix), let data = try? Data(contentsOf: url)
    else { throw ParleyError(.internal, "the package's resource \(name).\(suffix) is missing") }
    return data
  }

  /// Creates a directory that device backups omit, and whose new files stay readable while the phone is locked.
  static func makeDirectory(_ directory: URL) throws {
    try FileManager.default.createDirectory(
      at: directory, withIntermediateDirectories: true, attributes: [.posixPermissions: 0o700])
    #if os(iOS)
      try FileManager.default.setAttributes(
        [.protectionKey: FileProtectionType.completeUntilFirstUserAuthentication], ofItemAtPath: directory.path)
    #endif
    #if canImport(Darwin)
      var values = URLResourceValues()
      values.isExcludedFromBackup = true
      var excluded = directory
      try excluded.setResourceValues(values)
    #endif
  }

  static func remove(_ file: URL) throws {
    do {
      try FileManager.default.removeItem(at: file)
    } catch CocoaError.fileNoSuchFile {
      return
    }
  }

  /// Replaces `target` atomically. After a power failure, it is either the whole new file or what it was before.
  static func rename(_ source: URL, to target: URL) throws {
    try sync(source)
    guard Foundation.rename(source.path, target.path) == 0 else { throw HostError(errno: errno, "rename a file") }
    try sync(target.deletingLastPathComponent())
  }

  /// Copies a file's contents, without its protection class, and returns once they are on the disk.
  static func copy(_ source: URL, to target: URL) throws {
    let input = try FileHandle(forReadingFrom: source)
    defer { try? input.close() }
    let output = try create(target)
    defer { try? output.close() }
    while let part = try releasingTemporaries({ try input.read(upToCount: 1 << 20) }), !part.isEmpty {
      try releasingTemporaries { try output.write(contentsOf: part) }
    }
    try output.synchronize()
  }

  /// Returns a range of a file.
  static func read(_ file: URL, at offset: Int, count: Int) throws -> Data {
    let handle = try FileHandle(forReadingFrom: file)
    defer { try? handle.close() }
    try handle.seek(toOffset: UInt64(offset))
    return try handle.read(upToCount: count) ?? Data()
  }

  /// Overwrites a range of a file.
  static func write(_ data: Data, to file: URL, at offset: Int) throws {
    let handle = try FileHandle(forWritingTo: file)
    defer { try? handle.close() }
    try handle.seek(toOffset: UInt64(offset))
    try handle.write(contentsOf: data)
  }

  /// Flushes a file or a directory to the disk.
  private static func sync(_ file: URL) throws {
    let descriptor = open(file.path, O_RDONLY | O_CLOEXEC)
    guard descriptor >= 0 else { throw HostError(errno: errno, "open a file") }
    defer { close(descriptor) }
    #if canImport(Darwin)
      // Apple's fsync leaves the data in the drive's cache.
      if fcntl(descriptor, F_FULLFSYNC) == 0 { return }
    #endif
    guard fsync(descriptor) == 0 else { throw HostError(errno: errno, "flush a file") }
  }

  static func size(_ file: URL) throws -> Int {
    let handle = try FileHandle(forReadingFrom: file)
    defer { try? handle.close() }
    return try Int(handle.seekToEnd())
  }

  static func digest(_ file: URL) throws -> (size: Int, sha256: Data) {
    let handle = try FileHandle(forReadingFrom: file)
    defer { try? handle.close() }
    var size = 0
    let sha256 = try Crypto.sha256 {
      let part = try releasingTemporaries { try handle.read(upToCount: 1 << 20) }
      size += part?.count ?? 0
      return part?.isEmpty == false ? part : nil
    }
    return (size, sha256)
  }

  static func encrypt(_ source: URL, to target: URL, key: Data) throws {
    let (ciphertext, tag) = try Crypto.seal(Data(contentsOf: source, options: .mappedIfSafe), key: key)
    let handle = try create(target)
    try handle.write(contentsOf: ciphertext)
    try handle.write(contentsOf: tag)
    try handle.close()
  }

  /// Returns false, and writes nothing, if the tag is wrong.
  static func decrypt(_ source: URL, to target: URL, key: Data) throws -> Bool {
    let sealed = try Data(contentsOf: source, options: .mappedIfSafe)
    guard sealed.count >= Crypto.tagSize,
      let plaintext = try Crypto.open(sealed.dropLast(Crypto.tagSize), tag: sealed.suffix(Crypto.tagSize), key: key)
    else { return false }
    try plaintext.write(to: target)
    return true
  }

  /// Opens a new or emptied file for writing.
  static func create(_ file: URL) throws -> FileHandle {
    try Data().write(to: file)
    return try FileHandle(forWritingTo: file)
  }
}
