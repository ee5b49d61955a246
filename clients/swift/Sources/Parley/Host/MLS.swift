internal import CParleyMLS
import Foundation

/// An instance of the MLS module, which packaging translates to C. It stays on the engine's thread.
final class MLS {
  private let handle: OpaquePointer

  init() throws {
    guard let handle = parley_mls_open() else {
      throw HostError(message: "there is not enough memory for the MLS module")
    }
    self.handle = handle
  }

  deinit { parley_mls_close(handle) }

  /// Throws if the module traps.
  func call(_ request: Data) throws -> Data {
    try withExtendedLifetime(self) {
      let response = request.withUnsafeBytes { parley_mls_call(handle, $0.baseAddress, $0.count) }
      if let error = response.error { throw HostError(message: String(cString: error)) }
      return Data(bytes: response.data, count: response.size)
    }
  }
}
