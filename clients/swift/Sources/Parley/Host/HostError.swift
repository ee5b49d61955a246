import Foundation

/// A failed operation, as the script expects it.
struct HostError: Error {
  var message: String
  /// `ENOSPC` or `ENOENT`.
  var code: String?
  /// SQLite's result code.
  var resultCode: Int?

  var wire: Wire { .fields(["message": message.wire, "code": code.wire, "resultCode": resultCode.wire]) }
}

extension HostError {
  /// Describes a failed system call.
  init(errno number: Int32, _ action: String) {
    let codes = [ENOSPC: "ENOSPC", EDQUOT: "ENOSPC", ENOENT: "ENOENT"]
    self.init(message: "cannot \(action): \(String(cString: strerror(number)))", code: codes[number])
  }

  init(_ error: any Error) {
    if let error = error as? HostError {
      self = error
      return
    }
    // The full description of a URLError has the URL, and with it a file's ticket.
    let localized = error is LocalizedError || error is URLError || error is CocoaError
    self.init(message: localized ? error.localizedDescription : String(describing: error))
    switch (error as? CocoaError)?.code {
    case .fileWriteOutOfSpace?: code = "ENOSPC"
    case .fileNoSuchFile?, .fileReadNoSuchFile?: code = "ENOENT"
    default: break
    }
  }
}
