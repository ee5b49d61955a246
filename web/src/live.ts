import type { Client } from "@parleychat/client";
import { Live as ChatState, useLive as useChatState } from "@parleychat/react/src/state/live.ts";
import type { UploadStore } from "@parleychat/react/src/uploads/upload-store.ts";
import { Notifications } from "./notifications.ts";
import { Subscription } from "./subscription.ts";

export { LiveContext } from "@parleychat/react/src/state/live.ts";

/** Live adds notifications and the push subscription, with the topic "subscription", to the components' state. */
export class Live extends ChatState {
  readonly notifications: Notifications;
  readonly subscription: Subscription;

  constructor(client: Client, store: UploadStore, account: string) {
    super(client, store, account);
    this.notifications = new Notifications(client, account);
    this.subscription = new Subscription(client, account, () => this.changed("subscription"));
    this.warnOfMemory();
    import("./update.ts").then((update) => update.offerReload(this), () => undefined); // now, because an upgrade removes the file
  }

  override close(): void {
    super.close();
    this.notifications.close();
    this.subscription.close();
  }

  override forget(): void {
    this.subscription.close();
    super.forget();
  }
}

export const useLive = useChatState as (...topics: string[]) => Live;
