import type { ParleyError } from "../errors.js";
import type { ConversationRecord } from "../store.js";
import { fromHex } from "../wire/bytes.js";
import { Asker, onlineWait } from "./ask.js";
import type { Conv } from "./conversation.js";
import { backoff, now } from "./clock.js";
import type { Core } from "./core.js";
import { temporary } from "./queued-changes.js";

/** A change of the user's settings for a conversation. */
export type Preferred = NonNullable<ConversationRecord["preferred"]>;

/** Sends preferences. Without a connection, it stores them with their conversation, and sends them later. */
export class Preferences extends Asker {
  #running = false;
  #retryAt = 0;

  /** The first conversation with stored preferences. */
  get queued(): Conv | undefined {
    return [...this.core.conversations.values()].find((v) => v.r.preferred);
  }

  async set(id: string, change: Preferred): Promise<void> {
    const { core } = this;
    const v = core.conversations.get(id);
    // Only a store with side records is known to outlive the process.
    if (!v?.stated || !core.store.sideRecords) return this.#send(id, change);
    if (!v.r.preferred && (core.session || !(await this.unreachable()))) return this.#send(id, change);
    v.r.preferred = { ...v.r.preferred, ...change };
    core.put(v);
    await core.committed();
    void this.pump();
  }

  /** Sends the stored preferences, one conversation at a time. */
  async pump(): Promise<void> {
    const { core } = this;
    if (now() < this.#retryAt) return core.attend(this.#retryAt);
    const v = !this.#running && core.session?.open && core.session.synced && this.queued;
    if (!v) return;
    const { id, preferred } = v.r;
    this.#running = true;
    const error = await this.#sendStored(id, preferred!).catch((e: ParleyError) => e);
    this.#running = false;
    if (core.stopped) return;
    if (error && temporary.includes(error.code)) {
      this.#retryAt = now() + Math.max(backoff(1), error.retryAfter);
    } else if (v.r.preferred === preferred) {
      v.r.preferred = undefined;
      core.put(v);
      if (error) core.note({ type: "trouble", error: error.toFailure() });
    }
    void this.pump();
  }

  /** Sends each value alone, so that a refusal of one spares the others. It then reads the state, whose push may come later. */
  async #sendStored(id: string, preferred: Preferred): Promise<void> {
    const sends = Object.entries(preferred).map(([name, value]) => this.#send(id, { [name]: value }));
    await Promise.allSettled(sends);
    const { state } = await this.ask({ state: { conversation: fromHex(id) } }, true);
    if (state && this.core.session) this.core.inbox.state(this.core.session, state);
    await Promise.all(sends);
  }

  /** Requests can overtake each other, so they take turns. Of the unread flag, only the latest value follows the one in flight. */
  #send(id: string, change: Preferred): Promise<void> {
    if (change.markUnread === undefined) return this.inTurn(id, () => this.ask({ prefer: { conversation: fromHex(id), ...change } }, true));
    const { flags } = this.core.marks;
    const flag = flags.get(id) ?? {};
    flags.set(id, flag);
    flag.next = change.markUnread;
    return (flag.done ??= this.#sendFlags(id, flag));
  }

  async #sendFlags(id: string, flag: { next?: boolean | undefined }): Promise<void> {
    const { core } = this;
    try {
      do {
        const markUnread = flag.next;
        flag.next = undefined;
        const v = core.conversations.get(id);
        // A read mark that came to the server after the flag would clear it.
        if (markUnread && v && v.r.read > v.r.confirmedRead) await sendReadMark(core, this, v);
        await this.ask({ prefer: { conversation: fromHex(id), markUnread } }, true);
      } while (flag.next !== undefined);
    } finally {
      core.marks.flags.delete(id);
    }
  }
}

/** Sends the read mark and waits for its confirmation, unless the server was restored since it was set. */
export async function sendReadMark(core: Pick<Core, "meta" | "online" | "put">, asker: Asker, v: Conv): Promise<void> {
  await core.online(onlineWait);
  const { r } = v;
  const { id, read, timelineOnly } = r;
  if (r.incarnation !== core.meta.incarnation) return;
  await asker.ask({ acknowledge: { marks: [{ conversation: fromHex(id), read, timelineOnly }] } }, true);
  if (v.r !== r) return;
  r.confirmedRead = Math.max(r.confirmedRead, read);
  core.put(v);
}
