import Foundation

#if canImport(FoundationNetworking)
  import FoundationNetworking
#endif

extension URLSessionConfiguration {
  /// Keeps nothing on disk, and leaves timeouts to the script.
  static var parley: URLSessionConfiguration {
    let configuration = URLSessionConfiguration.ephemeral
    configuration.urlCache = nil
    configuration.httpCookieStorage = nil
    configuration.timeoutIntervalForRequest = 3600
    configuration.httpMaximumConnectionsPerHost = 1024
    return configuration
  }
}

/// Uploads and downloads files without holding them in memory. Cancelling the task stops a transfer.
final class Transfer: NSObject, URLSessionDataDelegate, Sendable {
  typealias Progress = @Sendable (_ done: Int, _ size: Int) -> Void

  private struct Job {
    let progress: Progress
    /// Receives the body of a download.
    let file: FileHandle?
    let outcome = Inbox<URLResponse?>()
    var received = 0
    var reported = (done: 0, at: DispatchTime.now())
    var failure: (any Error)?

    mutating func report(_ done: Int, of size: Int64) {
      guard done - reported.done >= 1 << 20 || reported.at + 0.1 <= .now() || done == size else { return }
      reported = (done, .now())
      progress(done, max(Int(size), 0))
    }
  }

  private static let jobs = Locked<[Int: Job]>([:])
  private static let session = URLSession(configuration: .parley, delegate: Transfer(), delegateQueue: nil)

  /// Returns the HTTP status.
  static func upload(_ file: URL, to url: URL, type: String, progress: @escaping Progress) async throws -> Int {
    // URLSession does not report a missing file as one.
    try FileHandle(forReadingFrom: file).close()
    var request = try request(url)
    request.httpMethod = "PUT"
    request.setValue(type, forHTTPHeaderField: "Content-Type")
    return try await run(session.uploadTask(with: request, fromFile: file), Job(progress: progress, file: nil))
      .statusCode
  }

  static func download(_ url: URL, to file: URL, progress: @escaping Progress) async throws -> (
    status: Int, type: String
  ) {
    let request = try request(url)
    let handle = try Files.create(file)
    defer { try? handle.close() }
    let response = try await run(session.dataTask(with: request), Job(progress: progress, file: handle))
    return (response.statusCode, response.value(forHTTPHeaderField: "Content-Type") ?? "")
  }

  /// Saves the response in a file, and returns the HTTP status.
  static func post(
    _ json: String, to url: URL, token: String, file: URL, progress: @escaping Progress
  ) async throws -> Int {
    var request = try request(url)
    request.httpMethod = "POST"
    request.httpBody = Data(json.utf8)
    request.setValue("application/json", forHTTPHeaderField: "Content-Type")
    request.setValue("Bearer \(token)", forHTTPHeaderField: "Authorization")
    let handle = try Files.create(file)
    defer { try? handle.close() }
    return try await run(session.dataTask(with: request), Job(progress: progress, file: handle)).statusCode
  }

  private static func request(_ url: URL) throws -> URLRequest {
    guard url.scheme == "http" || url.scheme == "https" else { throw HostError(message: "the URL is not an HTTP URL") }
    return URLRequest(url: url, cachePolicy: .reloadIgnoringLocalCacheData, timeoutInterval: 3600)
  }

  private static func run(_ task: URLSessionTask, _ job: Job) async throws -> HTTPURLResponse {
    jobs.with { $0[task.taskIdentifier] = job }
    task.resume()
    guard let response = try await job.outcome.take(onCancel: { task.cancel() }) as? HTTPURLResponse else {
      throw HostError(message: "the server sent no HTTP response")
    }
    return response
  }

  /// Only downloads follow redirects. An upload must report the status of its own request.
  func urlSession(
    _ session: URLSession, task: URLSessionTask, willPerformHTTPRedirection response: HTTPURLResponse,
    newRequest request: URLRequest, completionHandler: @escaping @Sendable (URLRequest?) -> Void
  ) {
    completionHandler(task.originalRequest?.httpMethod == "GET" ? request : nil)
  }

  func urlSession(_ session: URLSession, dataTask: URLSessionDataTask, didReceive data: Data) {
    // The session calls its delegate serially, so nothing else changes the job meanwhile.
    guard var job = Self.jobs.with({ $0[dataTask.taskIdentifier] }), let file = job.file else { return }
    do {
      try file.write(contentsOf: data)
      job.received += data.count
      job.report(job.received, of: dataTask.response?.expectedContentLength ?? 0)
    } catch {
      job.failure = error
      dataTask.cancel()
    }
    Self.jobs.with { $0[dataTask.taskIdentifier] = job }
  }

  func urlSession(
    _ session: URLSession, task: URLSessionTask, didSendBodyData bytesSent: Int64, totalBytesSent: Int64,
    totalBytesExpectedToSend: Int64
  ) {
    Self.jobs.with { $0[task.taskIdentifier]?.report(Int(totalBytesSent), of: totalBytesExpectedToSend) }
  }

  func urlSession(_ session: URLSession, task: URLSessionTask, didCompleteWithError error: (any Error)?) {
    guard let job = Self.jobs.with({ $0.removeValue(forKey: task.taskIdentifier) }) else { return }
    job.outcome.put(last: (job.failure ?? error).map { .failure($0) } ?? .success(task.response))
  }
}
