import Parley
import PhotosUI
import SwiftUI

struct ConversationList: View {
  let client: ParleyClient
  let conversations: [Conversation]

  var body: some View {
    NavigationStack {
      List(conversations) { chat in
        NavigationLink {
          Chat(model: ChatModel(client: client, id: chat.id)).navigationTitle(chat.name)
        } label: {
          VStack(alignment: .leading) {
            Text(chat.name).font(.headline)
            Text(chat.summary).foregroundStyle(.secondary).lineLimit(1)
          }
          .badge(chat.totalUnread ?? 0)
        }
      }
      .listStyle(.plain)
      .navigationTitle("Chats")
    }
  }
}

struct Chat: View {
  @State private var model: ChatModel
  @State private var picked: PhotosPickerItem?
  @Environment(\.scenePhase) private var phase
  @State private var position: String?

  init(model: ChatModel) {
    _model = State(initialValue: model)
  }

  var body: some View {
    ScrollView {
      LazyVStack(spacing: 6) {
        ForEach(model.rows, id: \.key) { row in
          Bubble(model: model, row: row).task(id: phase == .active ? model.timeline?.to : nil) {
            await model.appeared(row, inForeground: phase == .active)
          }
        }
      }
      .scrollTargetLayout()
    }
    .task { await model.run() }
    .defaultScrollAnchor(.bottom)
    .scrollPosition(id: $position, anchor: .bottom)
    .onChange(of: model.rows.last?.key) { previous, newest in
      if position == nil || position == previous, model.timeline?.hasNewer == false { position = newest }
    }
    .safeAreaInset(edge: .bottom) { composer.padding(12).background(.bar) }
    .navigationBarTitleDisplayMode(.inline)
  }

  private var composer: some View {
    VStack {
      if let failure = model.failure { Text(failure).font(.footnote).foregroundStyle(.red) }
      HStack {
        PhotosPicker("Photo", selection: $picked, matching: .images).onChange(of: picked) { Task { await sendPhoto() } }
        TextField("Message", text: $model.text, axis: .vertical).lineLimit(5).textFieldStyle(.roundedBorder)
        Button("Send") { Task { await model.send() } }.disabled(model.text.isEmpty)
      }
    }
  }

  /// Encoding the photo again makes it a small JPEG, and removes its location.
  private func sendPhoto() async {
    guard let item = picked else { return }
    picked = nil
    guard let data = try? await item.loadTransferable(type: Data.self), let image = UIImage(data: data) else {
      model.failure = "Cannot read the photo"
      return
    }
    let scale = min(1, 1600 / max(image.size.width, image.size.height))
    let bounds = CGRect(x: 0, y: 0, width: Int(image.size.width * scale), height: Int(image.size.height * scale))
    let renderer = UIGraphicsImageRenderer(bounds: bounds, format: image.imageRendererFormat)
    let jpeg = renderer.jpegData(withCompressionQuality: 0.85) { _ in image.draw(in: bounds) }
    await model.send(jpeg: jpeg, width: Int(bounds.width), height: Int(bounds.height))
  }
}

struct Bubble: View {
  let model: ChatModel
  let row: TimelineRow

  var body: some View {
    VStack(alignment: .leading, spacing: 4) {
      if !row.own { Text(row.senderName).font(.caption.bold()).foregroundStyle(.tint) }
      ForEach(row.attachments, id: \.media) { file in
        if file.kind == .image { Photo(model: model, photo: file) } else { Label(file.name, systemImage: "doc") }
      }
      if !row.text.isEmpty { Text(row.text) } else if row.attachments.isEmpty { Text("Deleted or unavailable") }
      if let draft = row.failedDraft {
        Button("Not sent. Retry") { Task { await model.retry(draft) } }.tint(.red)
      } else {
        Text(row.status).font(.caption2).foregroundStyle(.secondary)
      }
    }
    .padding(10)
    .background((row.own ? Color.accentColor : Color.gray).opacity(0.18), in: RoundedRectangle(cornerRadius: 16))
    .padding(row.own ? .leading : .trailing, 60)
    .frame(maxWidth: .infinity, alignment: row.own ? .trailing : .leading)
    .padding(.horizontal, 12)
  }
}

struct Photo: View {
  let model: ChatModel
  let photo: Attachment
  @State private var file: URL?

  var body: some View {
    AsyncImage(url: file, content: { $0.resizable().scaledToFill() }, placeholder: { Color.gray.opacity(0.3) })
      .frame(width: 240, height: 240 / photo.ratio)
      .clipShape(RoundedRectangle(cornerRadius: 10))
      .accessibilityLabel(photo.name)
      .task { file = await model.file(of: photo) }
  }
}
