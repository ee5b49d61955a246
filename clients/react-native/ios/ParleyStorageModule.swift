import ExpoModulesCore
import Foundation

/// Provides a directory that iOS neither backs up nor clears. Expo's own modules cannot mark one.
public final class ParleyStorageModule: Module {
  public func definition() -> ModuleDefinition {
    Name("ParleyStorage")

    Function("directory") { () throws -> String in
      let files = FileManager.default
      let support = try files.url(
        for: .applicationSupportDirectory, in: .userDomainMask, appropriateFor: nil, create: true)
      var directory = support.appendingPathComponent("parley", isDirectory: true)
      try files.createDirectory(at: directory, withIntermediateDirectories: true)
      var values = URLResourceValues()
      values.isExcludedFromBackup = true
      try directory.setResourceValues(values)
      return directory.path
    }
  }
}
