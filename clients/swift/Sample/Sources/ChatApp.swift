import Parley
import ParleyNotifications
import SwiftUI
@preconcurrency import UserNotifications

@main
struct ChatApp: App {
  @UIApplicationDelegateAdaptor(AppDelegate.self) private var delegate
  @Environment(\.scenePhase) private var phase

  var body: some Scene {
    WindowGroup {
      if let client = delegate.model.client {
        ConversationList(client: client, conversations: delegate.model.conversations)
          .onChange(of: phase, initial: true) { follow(phase, client: client) }
          .task {
            _ = try? await UNUserNotificationCenter.current().requestAuthorization(options: [.alert, .badge, .sound])
            UIApplication.shared.registerForRemoteNotifications()
          }
      } else {
        Text(delegate.model.failure ?? "Opening…").padding()
      }
    }
  }

  private func follow(_ phase: ScenePhase, client: ParleyClient) {
    if phase == .active {
      Task { try? await client.resume() }
    } else if phase == .background {
      let task = UIApplication.shared.beginBackgroundTask()
      Task {
        async let drained = client.drainOutbox()  // for up to 25 seconds
        try? await client.pause()
        _ = try? await drained
        UIApplication.shared.endBackgroundTask(task)
      }
    }
  }
}

final class AppDelegate: NSObject, UIApplicationDelegate {
  let model = AppModel()

  func application(_: UIApplication, didFinishLaunchingWithOptions _: [UIApplication.LaunchOptionsKey: Any]?) -> Bool {
    let environment = ProcessInfo.processInfo.environment
    guard let url = URL(string: environment["PARLEY_URL"] ?? "ws://localhost:8080/ws") else { return false }
    let directory = URL.applicationSupportDirectory.appending(path: "Parley")
    Task { await model.run(url: url, directory: directory, token: environment["PARLEY_TOKEN"] ?? "") }
    return true
  }

  func application(_: UIApplication, didRegisterForRemoteNotificationsWithDeviceToken token: Data) {
    Task { try? await model.client?.push.set(deviceToken: token, sandbox: true) }  // false in a release build
  }

  func application(
    _: UIApplication, didReceiveRemoteNotification userInfo: [AnyHashable: Any],
    fetchCompletionHandler done: @escaping (UIBackgroundFetchResult) -> Void
  ) {
    guard let push = PushNotification(userInfo: userInfo), push.action == .remove else { return done(.noData) }
    Task {
      let center = UNUserNotificationCenter.current()
      let read = await center.deliveredNotifications().filter {
        guard let shown = PushNotification(userInfo: $0.request.content.userInfo) else { return false }
        return shown.tag == push.tag && shown.seq <= push.seq
      }
      center.removeDeliveredNotifications(withIdentifiers: read.map(\.request.identifier))
      done(.newData)
    }
  }
}
