import type { Client } from "@parleychat/client";
import { Live as ChatState, useLive as useChatState } from "@parleychat/react/src/state/live.ts";
import type { UploadStore } from "@parleychat/react/src/uploads/upload-store.ts";
import { Notifications } from "./notifications.ts";
import { Subscription } from "./subscription.ts";
import { t } from "@parleychat/react/src/base/i18n.ts";

export { LiveContext } from "@parleychat/react/src/state/live.ts";

/** Live adds notifications and the push subscription, with the topic "subscription", to the components' state. */
export class Live extends ChatState {
  readonly notifications: Notifications;
  readonly subscription: Subscription;

  constructor(client: Client, store: UploadStore, account: string) {
    super(client, store, account);
    this.notifications = new Notifications(client, account);
    this.subscription = new Subscription(client, account, () => this.changed("subscription"));
    if (isSecureContext && !client.durable) {
      const text = t("This browser doesn’t let the page store data. Unsent messages and encryption keys are lost when you close or reload it.");
      this.news.push({ id: "no-storage", tone: "danger", text });
    }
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
