import type { ConversationId, Draft, Message } from "../api.js";
import { callValue, linkKey } from "../call.js";
import type { Link } from "../core/calls.js";
import { pause } from "../core/clock.js";
import { ParleyError, type Client } from "../index.js";
import { toBase64 } from "../wire/bytes.js";
import type * as wire from "../wire/schema.js";

/** The pauses before the repeats of a request. They cover a change of leader, and are short because the user is waiting. */
const retryPauses = [300, 1_000, 2_000];
/** The server starts a call only within 30 seconds of its message. */
const sendWait = 20_000;

/** How often a device in another call reports that, and how often the caller asks, in milliseconds. */
export const busyEvery = 2_000;

type Details = Partial<Pick<wire.Call, "video" | "follows" | "busy" | "keyless">>;

/** The server's reply to a `call` request. */
export type Reply = wire.CallStatus & ReturnType<typeof callValue>;

export const isTransient = (e: unknown): boolean =>
  ["interrupted", "network", "overloaded", "stopping", "unavailable"].includes((e as ParleyError).code);

export const isOpen = ({ status }: Pick<Reply, "status">): boolean => status === "ringing" || status === "active";

/** Signals makes the requests of calls, and writes and reads their cards. It has no state. */
export class Signals {
  readonly #link: Link;

  constructor(readonly client: Client) {
    this.#link = (client as Client & { [linkKey]: Link })[linkKey];
  }

  async ask(id: ConversationId, seq: number, action: number, details?: Details): Promise<Reply> {
    for (let attempt = 0; ; attempt++) {
      try {
        const reply = await this.#link.call("call", id, { seq, action, ...details });
        return { ...reply, ...callValue(reply.value) };
      } catch (e) {
        if (!isTransient(e) || attempt === retryPauses.length) throw e;
        await pause(retryPauses[attempt]!);
      }
    }
  }

  /** Resolves with the first result of `look`, which runs after each event of the conversation, or with undefined after `ms`. */
  async waitFor<T>(id: ConversationId, ms: number, look: () => T | undefined): Promise<T | undefined> {
    if (look()) return look();
    let stops: (() => void)[] = [];
    await pause(ms, (wake) => {
      stops = [
        this.client.subscribe(id, () => look() && wake()),
        this.client.on("connection", ({ connection }) => connection.status === "stopped" && wake()),
      ];
    });
    for (const stop of stops) stop();
    return look();
  }

  /** Sends a call's message, and returns its sequence. */
  async sendCard(id: ConversationId, video: boolean, follows: number): Promise<number> {
    const key = this.client.conversation(id)?.encrypted ? toBase64(crypto.getRandomValues(new Uint8Array(32))) : undefined;
    const settled = new Map<string, Draft>();
    const stop = this.client.subscribe(id, (e) => e.type === "draft" && e.draft.status !== "queued" && settled.set(e.draft.id, e.draft));
    try {
      const card = { type: "call", video, key, ...(follows && { follows }) };
      const queued = await this.client.send(id, video ? "Video call" : "Voice call", { card });
      const draft = await this.waitFor(id, sendWait, () => settled.get(queued.id));
      if (draft && !draft.error) return draft.seq!;
      await this.client.discard(queued).catch(() => {}); // one that may have reached the server expires in the outbox
      throw new ParleyError(draft?.error?.code ?? "network", draft?.error?.message ?? "the call's message could not be sent in time");
    } finally {
      stop();
    }
  }

  /**
   * Deletes a card that has not become a call, and hides its placeholder. If the deletion fails, the card stays: it may be a call.
   * A server with `cannotDelete` makes an exception for such a card, so this bypasses the client's check. It cannot recognise an
   * encrypted one, which is therefore only hidden.
   */
  withdraw(id: ConversationId, seq: number): Promise<void> {
    const { client } = this;
    return this.#link.call("deleteForEveryone", id, [seq]).then(
      () => this.hide(id, seq),
      () => (client.connection.cannotDelete && client.conversation(id)?.encrypted ? this.hide(id, seq) : undefined),
    );
  }

  /** Hides the placeholder of a withdrawn card, on all of the user's devices. */
  hide(id: ConversationId, seq: number): Promise<void> {
    return this.#link.call("hideSpareCard", id, seq).catch(() => {});
  }

  /** Returns a call's message and its key. An encrypted conversation has no call without a key that was itself encrypted. */
  async readCard(id: ConversationId, seq: number): Promise<{ message: Message; key?: string }> {
    await this.waitFor(id, sendWait, () => (this.client.conversation(id)?.last ?? 0) >= seq); // a reply can overtake the message
    const { items, partial } = await this.client.history(id, { after: seq - 1, limit: 1 });
    const [message] = items;
    if (partial) throw new ParleyError("network", "not connected");
    if (message?.type !== "message" || message.deleted) throw new ParleyError("too_late", "the call's message is gone");
    const { type, key } = message.card ?? { type: "" };
    if (await this.#link.call("isPlain", id)) return { message };
    const secret = seq > (this.client.conversation(id)?.encryptedSince ?? Infinity);
    if (secret && type === "call" && typeof key === "string" && /^[\w+/-]{43}=?$/.test(key)) return { message, key };
    throw new ParleyError("encrypted", "this device does not have the call's key");
  }

  /** Marks a call's message as read, unless earlier ones are unread. */
  async markRead(id: ConversationId, seq: number): Promise<void> {
    const c = this.client.conversation(id);
    if (!c || c.read >= seq || (c.read < seq - 1 && c.unread > 1)) return;
    await this.client.markRead(id, seq, { timelineOnly: true }).catch(() => {});
  }
}
