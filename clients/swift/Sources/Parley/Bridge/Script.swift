import Foundation

#if os(Linux)
  import CJavaScriptCore
#else
  import JavaScriptCore
#endif

/// A JavaScriptCore context with the two functions of the bridge. One thread makes, uses and releases it.
final class Script {
  private let context: JSGlobalContextRef?
  private let perform: (Wire) -> Wire
  private var lastSide = Data()

  /// `perform` answers each request of the script.
  init(perform: @escaping (Wire) -> Wire) {
    self.perform = perform
    context = JSGlobalContextCreate(nil)
    define("__host") { context, function, _, count, arguments, _ in
      let values = Array(UnsafeBufferPointer(start: arguments, count: count))
      return Script.owner(of: function)?.answer(values) ?? JSValueMakeUndefined(context)
    }
    define("__hostBytes") { context, function, _, _, _, _ in
      Script.owner(of: function)?.takeSide() ?? JSValueMakeUndefined(context)
    }
  }

  deinit {
    JSGlobalContextRelease(context)
  }

  /// Evaluates source text, and then all microtasks.
  func evaluate(_ source: String) throws {
    let text = JSStringCreateWithUTF8CString(source)
    defer { JSStringRelease(text) }
    var exception: JSValueRef?
    JSEvaluateScript(context, text, nil, nil, 1, &exception)
    guard let exception else { return }
    logFault(String(decoding: utf8(of: exception), as: UTF8.self))
    throw ParleyError(.internal, "the SDK failed; the system log has the details")
  }

  private static func owner(of function: JSObjectRef?) -> Script? {
    JSObjectGetPrivate(function).map { Unmanaged<Script>.fromOpaque($0).takeUnretainedValue() }
  }

  private func define(_ name: String, _ callback: JSObjectCallAsFunctionCallback?) {
    var definition = JSClassDefinition()
    definition.callAsFunction = callback
    let type = JSClassCreate(&definition)
    defer { JSClassRelease(type) }
    let key = JSStringCreateWithUTF8CString(name)
    defer { JSStringRelease(key) }
    let function = JSObjectMake(context, type, Unmanaged.passUnretained(self).toOpaque())
    JSObjectSetProperty(context, JSContextGetGlobalObject(context), key, function, 0, nil)
  }

  private func answer(_ arguments: [JSValueRef?]) -> JSValueRef? {
    let side = arguments.count > 1 ? bytes(of: arguments[1]) : Data()
    let request = try? Wire(json: utf8(of: arguments.first ?? nil), side: side)
    var reply: [UInt8]
    (reply, lastSide) = perform(request ?? .null).json()
    reply.append(0)
    let text = reply.withUnsafeBytes { JSStringCreateWithUTF8CString($0.bindMemory(to: CChar.self).baseAddress) }
    defer { JSStringRelease(text) }
    return JSValueMakeString(context, text)
  }

  private func takeSide() -> JSValueRef? {
    defer { lastSide = Data() }
    guard let array = JSObjectMakeTypedArray(context, kJSTypedArrayTypeUint8Array, lastSide.count, nil) else {
      return nil
    }
    if !lastSide.isEmpty, let start = JSObjectGetTypedArrayBytesPtr(context, array, nil) {
      lastSide.copyBytes(to: start.assumingMemoryBound(to: UInt8.self), count: lastSide.count)
    }
    return array
  }

  private func utf8(of value: JSValueRef?) -> [UInt8] {
    guard let value, let text = JSValueToStringCopy(context, value, nil) else { return [] }
    defer { JSStringRelease(text) }
    return [UInt8](unsafeUninitializedCapacity: JSStringGetMaximumUTF8CStringSize(text)) { buffer, count in
      let written = buffer.withMemoryRebound(to: CChar.self) { JSStringGetUTF8CString(text, $0.baseAddress, $0.count) }
      count = max(written - 1, 0)
    }
  }

  /// Copies a typed array. The script passes only arrays that span their whole buffer.
  private func bytes(of value: JSValueRef?) -> Data {
    guard JSValueIsObject(context, value), let array = JSValueToObject(context, value, nil) else { return Data() }
    let count = JSObjectGetTypedArrayByteLength(context, array, nil)
    guard count > 0, let start = JSObjectGetTypedArrayBytesPtr(context, array, nil) else { return Data() }
    return Data(bytes: start, count: count)
  }
}
