import type { Failure } from "../api.js";
import { permissionsOf } from "../controls.js";
import { ParleyError } from "../errors.js";
import { pollOf } from "../poll.js";
import type { DraftRecord, ExtrasRecord, FileRecord, MessageRecord } from "../store.js";
import { refusal } from "../views.js";
import { utf8 } from "../wire/bytes.js";
import type { Core } from "./core.js";
import { encryptedRefusal } from "./gate.js";
import type { Entry } from "./pending.js";

const draftsMax = 10_000;
const bytesMax = 64 * 1024 * 1024;
/** How many drafts that were sent are kept, so that a repeated call finds them. */
const sentMax = 1000;
/** How many bytes encryption adds at most to a message, and for each of its files. */
const sealingMax = 256;

type Needs = Pick<Core, "change" | "conversations" | "gate" | "known" | "meta" | "o" | "putMeta" | "uploads" | "usable">;
type Lanes = Pick<Core["outbox"], "accepts" | "number" | "withdraw">;

/** The drafts of all conversations, and the limits on their number and size. `Outbox` sends them. */
export class Drafts {
  readonly #core: Needs;
  readonly #lanes: Lanes;
  readonly #byId = new Map<string, Entry>();
  /** Drafts that were sent and are still kept, the oldest first. */
  readonly #sent: string[] = [];
  /** Drafts that are queued or failed, and their bytes. */
  unsent = 0;
  #unsentBytes = 0;

  constructor(core: Needs, lanes: Lanes) {
    this.#core = core;
    this.#lanes = lanes;
  }

  get(id: string): Entry | undefined {
    return this.#byId.get(id);
  }

  has(id: string): boolean {
    return this.#byId.has(id);
  }

  values(): Iterable<Entry> {
    return this.#byId.values();
  }

  /** Adds a draft from the store. */
  load(r: DraftRecord): Entry {
    const d: Entry = { r, generation: 0, written: false, earlier: false, stored: true };
    if (r.status === "sent") {
      this.#byId.set(r.id, d);
      this.#sent.push(r.id);
      return d;
    }
    this.#insert(d);
    for (const file of r.files ?? []) delete file.inMemory; // that copy is gone, so its upload fails with no_media
    if (r.waiting) Object.assign(r, { status: "queued", code: 0, name: "" }); // releases up to 0.7.0 stored it as failed
    return d;
  }

  /** Adds a draft, or returns the existing one with this ID. */
  enter(
    id: string,
    conversation: string,
    kind: number,
    text: string | undefined,
    data: Uint8Array | undefined,
    extras: ExtrasRecord,
    files?: readonly FileRecord[],
    failure?: Failure,
  ): Entry {
    this.#core.usable();
    const known = this.#byId.get(id);
    if (known) return known;
    const size = sizeOf({ text, data, card: extras.card });
    if (this.unsent >= draftsMax || this.#unsentBytes + size > bytesMax)
      throw new ParleyError("outbox_full", `outbox is full (${this.unsent} drafts)`);
    if (!failure) this.#fits(size, conversation, files ? { ...extras, media: files.map((file) => file.id) } : extras);
    return this.#add(id, conversation, kind, text, data, extras, files, failure);
  }

  #add(
    id: string,
    conversation: string,
    kind: number,
    text: string | undefined,
    data: Uint8Array | undefined,
    extras: ExtrasRecord,
    files?: readonly FileRecord[],
    failure?: Failure,
  ): Entry {
    const r: DraftRecord = {
      id,
      conversation,
      stream: 0n,
      number: 0,
      order: this.#core.meta.nextOrder++,
      kind,
      text,
      data,
      status: "queued",
      seq: 0,
      code: 0,
      name: "",
      reason: "",
      createdAt: Date.now(),
      ...extrasOf(files ? { ...extras, media: [] } : extras),
      ...(files && { files }),
    };
    this.#core.putMeta();
    const d: Entry = { r, generation: 0, written: false, earlier: false, stored: false };
    this.#insert(d);
    if (failure) {
      Object.assign(r, { status: "failed", code: -1, name: failure.code, reason: failure.message });
      this.#core.change().drafts.add(d);
    } else if (files || this.#core.uploads.holds(conversation) || !this.#lanes.accepts(conversation)) {
      r.waiting = true;
      this.#core.uploads.add(d);
      this.#core.change().drafts.add(d);
    } else {
      this.#lanes.number(d);
    }
    return d;
  }

  /** Queues a failed draft again, last. The limits on all drafts do not apply, because a restore can leave more than they allow. */
  again(oldId: string, id: string): Entry {
    const known = this.#byId.get(id);
    if (known) return known;
    const old = this.#failed(oldId);
    this.#fits(sizeOf(old.r), old.r.conversation, old.r);
    this.#drop(old);
    const d = this.#add(id, old.r.conversation, old.r.kind, old.r.text, old.r.data, old.r, old.r.files);
    d.instead = old;
    return d;
  }

  #fits(size: number, conversation: string, { card, ...extras }: ExtrasRecord): void {
    if (this.#core.gate.pins.has(conversation)) {
      if (!this.#core.o.encryption) throw refusal(encryptedRefusal().error!);
      if (pollOf(card)?.anonymous) throw new ParleyError("encrypted", "a poll in an encrypted conversation cannot be anonymous");
      // The server cannot tell that it is a poll.
      const { controls, may = 0 } = this.#core.conversations.get(conversation)?.r ?? {};
      if (pollOf(card) && controls?.permissions.poll && !permissionsOf(may).includes("poll")) {
        throw new ParleyError("not_allowed", "the user lacks the permission poll");
      }
      // The ciphertext also holds the other fields, and a key for each file.
      size += utf8(JSON.stringify(extrasOf(extras))).length + sealingMax * (1 + (extras.media?.length ?? 0));
    }
    if (this.#core.meta.bodyMax > 0 && size > this.#core.meta.bodyMax)
      throw new ParleyError("too_large", `message too large (${size} bytes)`);
  }

  /** Removes a draft, unless the server may have it. An unknown ID is ignored. */
  discard(id: string): void {
    this.#core.usable();
    const d = this.#byId.get(id);
    if (!d) return;
    if (d.r.status !== "failed" && !this.#lanes.withdraw(d)) throw new ParleyError("bad_request", `draft ${id} may already be sent`);
    this.#drop(d);
    this.#core.gate.layer?.discarded(d.r.conversation);
  }

  #failed(id: string): Entry {
    this.#core.usable();
    const d = this.#byId.get(id);
    if (!d) throw new ParleyError("unknown", `unknown draft ${id}`);
    if (d.r.status !== "failed") throw new ParleyError("bad_request", `draft ${id} has not failed`);
    return d;
  }

  #drop(d: Entry): void {
    if (d.r.waiting) this.#core.uploads.remove(d);
    this.#byId.delete(d.r.id);
    this.unsent--;
    this.#unsentBytes -= sizeOf(d.r);
    this.#core.change().drop(d);
  }

  /** Removes a new draft that did not fit into the store. */
  rollBack(d: Entry): void {
    this.#drop(d);
    if (d.instead) {
      this.#insert(d.instead);
      this.#core.change().keep(d.instead);
    }
    d.takenBack?.();
  }

  /** Adds a queued or failed draft, and counts it towards the limits. */
  #insert(d: Entry): void {
    this.#byId.set(d.r.id, d);
    this.unsent++;
    this.#unsentBytes += sizeOf(d.r);
  }

  /** Records that a draft is now the message `seq`. */
  markSent(d: Entry, seq: number): void {
    if (d.r.status !== "sent") {
      this.#unsentBytes -= sizeOf(d.r);
      this.unsent--;
    }
    d.r.status = "sent";
    d.r.seq = seq;
    d.r.code = 0;
    d.r.reason = "";
    this.#core.known(d.r.conversation).untoldDrafts.set(d.r.id, seq);
    this.#sent.push(d.r.id);
    if (this.#sent.length > sentMax) this.#forget(this.#sent.shift()!);
  }

  #forget(id: string): void {
    const d = this.#byId.get(id);
    if (!d) return;
    this.#byId.delete(id);
    const p = this.#core.change();
    p.drafts.delete(d);
    p.changes.dropped.push(id);
  }

  /** Turns one of this device's messages, which a restore lost, into a failed draft. */
  unsend(m: MessageRecord): void {
    let d: Entry | undefined;
    const i = this.#sent.findIndex((id) => {
      const r = this.#byId.get(id)?.r;
      return r?.conversation === m.conversation && r.stream === m.stream && r.number === m.number;
    });
    if (i >= 0) d = this.#byId.get(this.#sent.splice(i, 1)[0]!);
    if (!d) {
      const r: DraftRecord = {
        // Numbers are unique only within a conversation.
        id: `${m.conversation}-${m.stream.toString(16)}-${m.number}`,
        order: this.#core.meta.nextOrder++,
        conversation: m.conversation,
        stream: m.stream,
        number: m.number,
        kind: m.kind,
        status: "failed",
        seq: 0,
        code: 0,
        name: "",
        reason: "",
        createdAt: Math.floor(m.at / 1000) - (this.#core.meta.clockOffset ?? 0),
        ...extrasOf(m),
      };
      d = { r, generation: 0, written: false, earlier: false, stored: true };
      this.#core.putMeta();
    }
    Object.assign(d.r, { status: "failed", seq: 0, code: 0, reason: "", text: m.text, data: m.data, metadata: m.metadata, card: m.card });
    this.#insert(d);
    this.#core.change().drafts.add(d);
  }
}

function sizeOf(d: Pick<DraftRecord, "text" | "data" | "card">): number {
  return (d.text === undefined ? (d.data?.length ?? 0) : utf8(d.text).length) + (d.card ? utf8(d.card).length : 0);
}

/** Returns only the optional fields of a message that are set. */
export function extrasOf({
  replyTo,
  forwarded,
  mentions,
  media,
  metadata,
  streaming,
  card,
  mentionsEveryone,
  markdown,
  thread,
  threadOnly,
}: ExtrasRecord): ExtrasRecord {
  return {
    ...(replyTo && { replyTo }),
    ...(forwarded && { forwarded }),
    ...(mentions?.length && { mentions }),
    ...(media?.length && { media }),
    ...(metadata && { metadata }),
    ...(streaming && { streaming }),
    ...(card && { card }),
    ...(mentionsEveryone && { mentionsEveryone }),
    ...(markdown && { markdown }),
    ...(thread && { thread }),
    ...(threadOnly && { threadOnly }),
  };
}
