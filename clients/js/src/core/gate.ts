import type { Encryption } from "../encryption-api.js";
import { ParleyError, reasonOf, StoreError } from "../errors.js";
import type { Owner } from "../owner.js";
import type { Store } from "../store.js";
import { ENCRYPTED, UNAVAILABLE } from "../views.js";
import { fromHex, toHex } from "../wire/bytes.js";
import type { Init } from "../wire/codec.js";
import * as wire from "../wire/schema.js";
import { backoff, now } from "./clock.js";
import type { Conv } from "./conversation.js";
import type { Core } from "./core.js";
import type { Layer } from "./layer.js";
import type { Answer, Session } from "./session.js";

/** What `encryption()` returns. */
export interface Provider extends Encryption {
  /** Returns the device and the conversations that the layer's store holds, for a core whose own store is new. */
  recall(store: Store, owner: Owner): Promise<{ readonly device: string; readonly pins: readonly string[] } | undefined>;
  /** Loads the module and the store, and adds the store's conversations to the gate's pins. */
  open(core: Core): Promise<Layer>;
  /** Deletes the layer's store, unless it is the database that `IndexedDBStore.erase` deletes. */
  erase(store: Store | undefined): Promise<void>;
}

type Reply = wire.ServerMessage | undefined;

/**
 * Gate routes the traffic of encrypted conversations through the encryption layer, which it loads
 * on demand, and keeps plaintext on the device until a conversation is known to be unencrypted.
 */
export class Gate {
  /** Conversations that were ever seen encrypted. */
  readonly pins = new Set<string>();
  /** Conversations in which this device is turning encryption on. Drafts, edits, reactions and uploads wait for the promise. */
  readonly turning = new Map<string, Promise<void>>();
  /** The layer, while it is loaded. */
  layer: Layer | undefined;
  #loading: Promise<Layer> | undefined;
  #closing: Promise<unknown> | undefined;
  #failures = 0;
  #paused = false;
  #loadedAt = 0;
  #retry: ReturnType<typeof setTimeout> | undefined;
  /** State requests in flight, and the conversations whose state was read in this session. */
  readonly #checks = new Map<string, Promise<Reply>>();
  #checked = new Set<string>();

  readonly #core: Core;

  constructor(core: Core) {
    this.#core = core;
  }

  /** Starts loading the layer if this device uses it. */
  start(): void {
    const { o, meta } = this.#core;
    for (const id of meta.pins ?? []) this.pins.add(id);
    if (typeof o.encryption === "object" || meta.encryption || this.pins.size > 0) this.#want();
  }

  attached(s: Session): void {
    this.#checked = new Set();
    this.#checks.clear();
    this.layer?.attached(s);
  }

  /** A lazy layer is loaded after the first sync at the latest, so that this device has keys before anyone needs them. */
  synced(s: Session): void {
    if (this.layer) this.layer.attached(s);
    else this.#want();
  }

  /** Follows a change of what the core knows of a conversation. */
  changed(v: Conv): void {
    const { id, encryptedSince } = v.r;
    if (encryptedSince) this.pins.add(id);
    if (!this.pins.has(id)) return;
    // The pin outlasts the record, or a server could list the conversation again as unencrypted.
    const core = this.#core;
    if (!core.conversations.has(id)) {
      core.meta.pins = [...new Set(core.meta.pins).add(id)];
      core.putMeta();
    }
    if (this.layer) this.layer.changed(id);
    else this.#want();
  }

  /** Notes that a message is being stored or changed. Without the layer it is ciphertext, which the next layer replaces. */
  stored(v: Conv, seq: number): void {
    if (this.#core.o.encryption || !v.r.screened) return;
    v.r.unscreened = Math.min(v.r.unscreened ?? seq, seq);
    this.#core.put(v);
  }

  #want(): void {
    if (this.#core.o.encryption && !this.#core.stopped) this.load().catch(() => {}); // reported by failed
  }

  /** Resolves with the layer. After a failure it rejects until the next attempt is due. */
  load(): Promise<Layer> {
    return (this.#loading ??= this.#open().catch((e: unknown) => {
      throw this.failed(e);
    }));
  }

  async #open(): Promise<Layer> {
    const core = this.#core;
    const provider = await providerOf(core.o.encryption!);
    await this.#closing;
    core.meta.encryption = true;
    core.putMeta();
    const layer = await provider.open(core);
    if (core.stopped) {
      await layer.close();
      throw core.stopped;
    }
    this.layer = layer;
    this.#loadedAt = now();
    if (core.session) layer.attached(core.session);
    core.outbox.pump();
    return layer;
  }

  /** Discards the layer after a failed load, a failed write or a trap, and loads it again later. */
  failed(cause: unknown): ParleyError {
    const core = this.#core;
    const { code } = Object(cause) as ParleyError;
    const message = "encryption failed: " + reasonOf(cause);
    const error = new ParleyError(code === "store_full" || code === "store_broken" ? code : "unavailable", message, { cause });
    if (this.layer && now() - this.#loadedAt > 60_000) this.#failures = 0;
    void this.close();
    if (code === "replaced" || code === "other_user") core.giveUp(new StoreError(code, message, cause));
    if (core.stopped) return core.stopped;
    this.#paused = true;
    // Nothing is missed yet if a lazy layer fails to load before any conversation needs it.
    if (this.pins.size > 0 || typeof core.o.encryption === "object") core.emit({ events: [{ type: "trouble", error: error.toFailure() }] });
    this.#retry = setTimeout(() => {
      this.#loading = undefined;
      this.#want();
    }, backoff(this.#failures++));
    return error;
  }

  /** Notifies the app of the first write after a failure. A load proves nothing, because a full store can be read. */
  recovered(): void {
    if (this.#paused) for (const id of this.pins) if (this.#core.conversations.has(id)) this.#core.note({ type: "encryption", id });
    this.#paused = false;
  }

  async close(): Promise<void> {
    clearTimeout(this.#retry);
    if (this.layer) this.#closing = this.layer.close().catch(() => {});
    this.layer = undefined;
    await this.#closing;
  }

  /** Whether the drafts of a conversation can be sent. If not, the outbox is pumped when they can. */
  ready(s: Session, id: string): boolean {
    return !this.turning.has(id) && (!this.pins.has(id) || !this.#core.o.encryption || !!this.layer?.ready(s, id));
  }

  /** Returns up to which sequence the watermarks of a conversation may rise. The layer has them sent when that changes. */
  markable(id: string): number {
    return this.pins.has(id) && this.#core.o.encryption ? (this.layer?.markable(id) ?? 0) : Infinity;
  }

  /** Sends a request of the core. */
  ask(s: Session, q: Init<wire.Request>, answer: Answer): void {
    const core = this.#core;
    const content = q.send ?? q.edit ?? q.react ?? q.annotate ?? q.upload ?? q.forwardFile ?? q.appendText ?? q.finishText;
    const conversation = (content ?? q.history ?? q.amendments ?? q.edits ?? q.delete ?? q.voters ?? q.thread ?? q.threads)?.conversation;
    const id = conversation ? toHex(conversation) : "";
    if (!id || (!core.o.encryption && !(content && this.pins.has(id)))) return s.write(q, answer);
    const turning = content && this.turning.get(id);
    if (turning) return void turning.then(() => this.ask(s, q, answer));
    const route = () =>
      void this.#route(s, id, q, !!content)
        .catch((e: unknown) => (s.open ? refusal(UNAVAILABLE, "unavailable", reasonOf(e)) : undefined))
        .then((m) => {
          answer(core.session === s ? m : undefined);
          core.tend();
        });
    const plain = this.#checked.has(id) || (s.synced && !s.unavailable && core.conversations.get(id)?.r.role);
    if (this.pins.has(id) || (content && (!plain || this.#checks.has(id)))) return route();
    s.write(q, (m) => {
      if (m?.error?.code === ENCRYPTED) this.pins.add(id);
      if (m && (content ? m.error?.code === ENCRYPTED : this.pins.has(id) || looksEncrypted(m))) route();
      else answer(m);
    });
  }

  async #route(s: Session, id: string, q: Init<wire.Request>, content: boolean): Promise<Reply> {
    if (!this.#core.o.encryption) return encryptedRefusal();
    if (!this.pins.has(id)) {
      const checked = await this.#check(s, id);
      if (!checked?.state) return checked;
      if (content && checked.state.left) return refusal(2001, "not_member", "");
    }
    if (!this.pins.has(id)) {
      const m = await new Promise<Reply>((resolve) => s.write(q, resolve));
      if (m?.error?.code === ENCRYPTED) this.pins.add(id);
      else if (content || !this.pins.has(id)) return m; // a reply can be held back until encryption is on
    }
    if (q.send?.streaming || q.appendText || q.finishText) return encryptedRefusal(); // the writer sends only the final text
    return (await this.load()).request(s, id, q);
  }

  /** Asks the server whether a conversation is encrypted. */
  #check(s: Session, id: string): Promise<Reply> {
    let check = this.#checks.get(id);
    if (!check) {
      check = new Promise<Reply>((resolve) => s.write({ state: { conversation: fromHex(id) } }, resolve)).then((m) => {
        this.#checks.delete(id);
        if (m?.state?.encryptedSince) this.pins.add(id);
        if (m?.state && !m.state.left) this.#checked.add(id);
        if (m?.state) this.#core.inbox.state(s, m.state);
        return m;
      });
      this.#checks.set(id, check);
    }
    return check;
  }

  /** Passes a push about messages to the core, through the layer if needed. */
  push(s: Session, m: wire.ServerMessage, conversation: Uint8Array, take: () => void): void {
    const core = this.#core;
    const id = core.o.encryption ? toHex(conversation) : "";
    if (!id || (!this.pins.has(id) && !this.#checks.has(id) && !looksEncrypted(m))) return take();
    void (async () => {
      if (!this.pins.has(id) && !(await this.#check(s, id))?.state) throw new Error("no state");
      if (this.pins.has(id)) await (await this.load()).push(s, id, m);
    })().then(
      () => core.session === s && take(),
      () => core.session === s && core.sync.start(s),
    ); // as if the push was lost
  }

  /** Decrypts the previews of a list, and removes those that cannot be decrypted now. */
  async previews(s: Session, states: readonly wire.State[]): Promise<void> {
    if (!this.#core.o.encryption) return;
    await Promise.all(
      states.map(async (w) => {
        const id = toHex(w.conversation);
        this.#core.inbox.state(s, w);
        if (w.preview && (w.encryptedSince || this.pins.has(id)))
          w.preview = await this.load()
            .then((l) => l.preview(s, id, w.preview!))
            .catch(() => undefined);
      }),
    );
  }
}

/** Resolves the `encryption` option. */
export async function providerOf(option: Encryption | (() => Promise<Encryption>)): Promise<Provider> {
  return (typeof option === "function" ? await option() : option) as Provider;
}

export function refusal(code: number, name: string, message: string): wire.ServerMessage {
  return { replyTo: 0, error: { code, name, message, expected: 0, retryAfterMs: 0 } };
}

export const encryptedRefusal = (): wire.ServerMessage =>
  refusal(ENCRYPTED, "encrypted", "the conversation is encrypted; set the encryption option");

/**
 * Whether a push or reply has an MLS private message, an encrypted reaction or annotation, or the event that starts encryption.
 * Apps can send other ciphertext.
 */
export function looksEncrypted(m: wire.ServerMessage): boolean {
  const all = [m.message, m.amendment, ...(m.page?.items.map((i) => i.message) ?? []), ...(m.amendments?.amendments ?? [])];
  all.push(m.threadPage?.root, ...(m.threadPage?.replies ?? []), ...(m.messageList?.messages ?? []));
  return all.some((x) => {
    if (x && "event" in x && x.event?.type === wire.EVENT_ENCRYPTED) return true;
    if (x?.annotations.some((a) => a.encrypted.length > 0)) return true;
    const data = x && ("data" in x ? x.data : x.body?.data);
    return (data && toHex(data.subarray(0, 5)) === "0001000220") || x?.reactions.some((r) => /^🔒\w{32}$/u.test(r.emoji));
  });
}
