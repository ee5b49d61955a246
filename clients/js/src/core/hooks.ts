import type { ClientApi, ConversationId, Item, MediaId } from "../api.js";
import type { ConversationRecord } from "../store.js";
import type { Link } from "./calls.js";
import type { Core } from "./core.js";
import type { FileCopies } from "./file-copies.js";
import type { Post } from "./link-route.js";

/** What a host replaces in the core. `openClient` passes it to `Client.open` as the private option `parleyHooks`. */
export interface Hooks {
  /** Returns the server's URL with these query parameters. */
  socketUrl(query: readonly (readonly [string, string])[]): string;
  /** Makes an address from the server absolute. */
  resolve(url: string): Promise<string>;
  /** Copies an attachment of a forwarded message. */
  readonly copyFile: (c: ClientApi, link: Link, from: ConversationId, media: MediaId, to: ConversationId) => Promise<MediaId>;
  readonly fileCopies: FileCopies;
  /** Replaces `fetch`. */
  readonly post?: Post | undefined;
  /** Hears of the messages that the app gets. */
  shown(items: readonly Item[]): void;
  opened(link: Link): void;
  readonly pause: Pause;
}

/** What the core sees of `pause` and `resume`. */
export interface Pause {
  /**
   * From `pause` until `resume`: how far the user had read each conversation. No watermark passes that, because
   * a screen that is still mounted may mark new messages as read, and so suppress their notifications.
   */
  readonly read: ReadonlyMap<ConversationRecord, number> | undefined;
  /** Whether the pause has ended the connection. */
  readonly asleep: boolean;
  attach(core: Core): void;
  /** Reports that there may be less to wait for. */
  wake(): void;
}
