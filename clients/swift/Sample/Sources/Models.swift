import Foundation
import Observation
import Parley

@available(iOS 17, macOS 14, *)
@MainActor @Observable
final class AppModel {
  private(set) var client: ParleyClient?
  private(set) var conversations: [Conversation] = []
  private(set) var failure: String?

  func run(url: URL, directory: URL, token: String) async {
    do {
      let client = try await ParleyClient.open(url: url, directory: directory, options: OpenOptions(paused: true)) {
        token  // an app asks its backend
      }
      self.client = client
      for await list in client.conversationLists() { conversations = list.filter { !$0.archived } }
    } catch {
      failure = error.localizedDescription
    }
  }
}

@available(iOS 17, macOS 14, *)
@MainActor @Observable
final class ChatModel {
  let client: ParleyClient
  let id: String
  var text = ""
  var failure: String?
  private(set) var timeline: TimelineState?

  var rows: [TimelineRow] { timeline?.rows.filter { $0.withheld == nil && $0.message?.kind != .system } ?? [] }

  init(client: ParleyClient, id: String) {
    self.client = client
    self.id = id
  }

  func run() async {
    await attempt {
      for try await state in client.timeline(of: id) { timeline = state }
    }
  }

  func appeared(_ row: TimelineRow, inForeground: Bool) async {
    guard let timeline else { return }
    await attempt {
      if row.key == rows.first?.key, timeline.hasOlder { try await client.loadOlder(in: id) }
      if row.key == rows.last?.key, timeline.hasNewer { try await client.loadNewer(in: id) }
      if row.key == rows.last?.key, inForeground { try await client.markRead(id, upTo: timeline.to) }
    }
  }

  func send() async {
    let typed = text
    text = ""
    failure = nil
    await attempt { try await client.send(typed, to: id) }
    if failure != nil { text = typed + text }
  }

  func send(jpeg: Data, width: Int, height: Int) async {
    await attempt {
      try await client.sendFile(jpeg, to: id, name: "photo.jpg", type: "image/jpeg", width: width, height: height)
    }
  }

  func file(of attachment: Attachment) async -> URL? {
    try? await client.download(attachment.media, in: id).url
  }

  func retry(_ draft: Draft) async {
    await attempt { try await client.resend(draftID: draft.id) }
  }

  private func attempt(_ work: @MainActor () async throws -> Void) async {
    do {
      try await work()
    } catch {
      if !Task.isCancelled { failure = error.localizedDescription }
    }
  }
}

extension Conversation {
  var name: String { peer.map { $0.name.isEmpty ? $0.user : $0.name } ?? title }
  var summary: String { preview?.text ?? preview?.caption ?? preview?.attachments.first?.name ?? "" }
}

extension TimelineRow {
  var failedDraft: Draft? { draft?.status == .failed ? draft : nil }
  var status: String {
    let time = message?.at.formatted(date: .omitted, time: .shortened) ?? "Sending…"
    return tick.map { "\(time) · \($0.rawValue)" } ?? time
  }
}

extension Attachment {
  var ratio: Double { min(max(Double(width ?? 1) / Double(max(height ?? 1, 1)), 0.6), 2) }
}
