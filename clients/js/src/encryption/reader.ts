import { isDirect } from "../ids.js";
import { sameBytes, toHex, utf8 } from "../wire/bytes.js";
import { unmarshal } from "../wire/codec.js";
import * as wire from "../wire/schema.js";
import { authored, belongs, followEvent, type Authored } from "./authors.js";
import { pin } from "./boundary.js";
import { timerOf } from "./expiry.js";
import { lastPinnedAt, type Lists } from "./lists.js";
import { addresseesAt, fetchMembership, followMembers, hidesEvents, membersAt } from "./membership.js";
import { isBadInput } from "./mls-errors.js";
import { readNote } from "./notes.js";
import { editsMax, emojiMax, forget, isMessage, isSecret, keep, recordOf, type Plaintext } from "./plaintext.js";
import { isPollEntry, isUser, withEntries } from "./poll-count.js";
import { BATCHED, gain, owe } from "./progress.js";
import { rewind } from "./rewind.js";
import type { Room } from "./room.js";
import { ignorePermanent, Refused, type Server } from "./server.js";

type Opened = (Authored & { readonly content: wire.Content; readonly audience?: string | undefined }) | "invalid" | "missed";

/**
 * Reader decrypts a conversation forwards: the messages, merged with the entries of the group log.
 * It serves one operation of `Room.run`.
 */
export class Reader {
  readonly #room: Room;
  readonly #server: Server;
  readonly #lists: Lists;
  readonly #me: string;
  /** Fetched and not read yet. */
  #items: wire.Item[] = [];

  constructor(room: Room, server: Server, lists: Lists, me: string) {
    this.#room = room;
    this.#server = server;
    this.#lists = lists;
    this.#me = me;
  }

  /** Reads everything that the server has now. */
  async catchUp(): Promise<void> {
    const room = this.#room;
    const { r, conversation } = room;
    if (r.incarnation !== this.#server.incarnation) await this.#restored();
    for (;;) {
      const from = r.entry + 1;
      // With a pending handshake, skipping to a welcome could skip that handshake.
      const log = await this.#server.ask(
        {
          groupLog: { conversation, from, welcome: !r.joined && !room.pending, notes: true, annotations: true },
        },
        "groupLog",
      );
      for (const entry of log.entries) {
        if (entry.number <= r.entry) continue;
        await this.#readTo(entry.after, log.last);
        if (entry.handshake) await this.#handshake(entry, entry.handshake);
        else if (r.joined && entry.note) readNote(room, room.live(this.#server), this.#lists, this.#me, entry);
        else if (r.joined) await this.#amendment(entry);
        this.#passed(entry);
      }
      if (log.next - 1 > r.entry) room.save();
      r.entry = Math.max(r.entry, log.next - 1);
      if (log.more && r.entry < from) throw Refused.as("unavailable", "the group log does not advance");
      if (log.more) continue;
      await this.#readTo(log.last, log.last);
      if (r.joined && log.handshakes > r.handshake.count) room.leave();
      return;
    }
  }

  /** Moves the cursor over an entry. Call it before the next `await` after the module has processed the entry. */
  #passed({ number, at, handshake }: wire.Entry): void {
    const { r } = this.#room;
    r.entry = number;
    if (handshake) r.handshake = { number, at, count: handshake.count };
    this.#room.save();
  }

  /** Checks the cursors against a server that was restored from a backup. */
  async #restored(): Promise<void> {
    const room = this.#room;
    const { r, conversation } = room;
    if (r.incarnation !== 0n) {
      const { number, at } = r.handshake;
      const log = await this.#server.ask({ groupLog: { conversation, from: number } }, "groupLog");
      await forget(room, log.last + 1, r.seq);
      rewind(room, log.last);
      r.entry = number;
      r.amended = 0;
      if (number > 0 && !(log.entries[0]?.number === number && log.entries[0].at === at)) {
        room.leave();
        Object.assign(r, { entry: 0, handshake: { number: 0, at: 0, count: 0 }, rewound: true });
      }
    }
    r.incarnation = this.#server.incarnation;
    room.save();
  }

  /** Reads the messages up to a sequence. It fetches ahead up to `last`. */
  async #readTo(seq: number, last: number): Promise<void> {
    const room = this.#room;
    const { r, conversation } = room;
    this.receipts(seq);
    while (r.seq < seq) {
      if (!r.joined) return this.#advance(seq);
      const item = this.#items.shift();
      if (!item) {
        const page = await this.#server.ask({ history: { conversation, from: r.seq + 1, to: Math.max(seq, last) } }, "page");
        if (!page.items.some((i) => (i.message?.seq ?? i.withheld?.to ?? 0) > r.seq))
          throw Refused.as("unavailable", `history has no message ${r.seq + 1}`);
        this.#items = page.items;
      } else if ((item.message && item.message.seq > seq) || (item.withheld && item.withheld.to > seq)) {
        this.#items.unshift(item);
        this.#advance(seq);
      } else if (item.message && item.message.seq > r.seq) {
        const ciphertext = await this.original(item.message);
        if (this.#needsMembers(item.message, ciphertext)) {
          // a user who has left knows only the group's leaves
          room.membership = await fetchMembership(room, this.#server, this.#me, item.message.seq).catch(ignorePermanent);
        }
        this.#message(item.message, ciphertext, true);
      } else if (item.withheld) {
        if (hidesEvents(item.withheld)) room.membership = undefined;
        const from = r.seq + 1;
        this.#advance(item.withheld.to);
        if (item.withheld.from <= from) gain(room, from, item.withheld.to);
      }
    }
  }

  #advance(seq: number): void {
    const room = this.#room;
    room.r.seq = Math.max(room.r.seq, seq);
    room.dropUnsent((u) => u.at > 0 && u.seq <= seq);
    room.save();
  }

  /** Reads the own messages that follow the cursor, from their receipts. */
  receipts(upTo = Infinity): void {
    const room = this.#room;
    while (room.r.seq < upTo) {
      const u = [...room.unsent.values()].find((x) => x.at > 0 && x.seq === room.r.seq + 1);
      if (!u) return;
      const { seq, at, digest, audience } = u;
      this.#keep(seq, {
        at,
        sender: room.vault.hash(this.#me),
        digest,
        content: unmarshal("Content", u.plaintext),
        audience,
        edits: [],
        reactions: [],
      });
      this.#advance(seq);
    }
  }

  /** Reads a pushed message if it is the next one and of the current epoch. */
  push(w: wire.Message): void {
    this.receipts();
    const { r } = this.#room;
    if (w.seq === r.seq + 1 && !w.editedAt && r.joined && !this.#needsMembers(w, w.data)) this.#message(w, w.data, false);
  }

  /** Whether a message is from another device of the user, and the members at its time are unknown. */
  #needsMembers(w: wire.Message, ciphertext: Uint8Array | undefined): boolean {
    const room = this.#room;
    if (w.from !== this.#me || w.kind !== wire.KIND_CIPHERTEXT || w.deleted || !ciphertext) return false;
    return !membersAt(room, w.seq) && !room.unsent.has(room.vault.mls.digest(ciphertext));
  }

  /** Returns the ciphertext with which a message was sent. History has that of its newest edit. */
  async original(w: wire.Message): Promise<Uint8Array | undefined> {
    if (!w.editedAt || w.deleted || !isSecret(this.#room, w.seq)) return w.data;
    return (await this.#server.ask({ edits: { conversation: this.#room.conversation, seq: w.seq } }, "edits").catch(ignorePermanent))
      ?.bodies[0]?.data;
  }

  /** Reads one message. Unless all entries before it were read, it leaves one of another epoch unread. */
  #message(w: wire.Message, ciphertext: Uint8Array | undefined, inOrder: boolean): void {
    const room = this.#room;
    const { vault } = room;
    followEvent(room, this.#me, w);
    followMembers(room, this.#me, w);
    if (w.deleted || w.kind === wire.KIND_SYSTEM) gain(room, w.seq, w.seq);
    if (w.deleted) {
      room.dropUnsent((u) => w.from === this.#me && u.stream === w.stream && u.number === w.number);
    } else if (w.kind === wire.KIND_CIPHERTEXT && ciphertext) {
      const digest = vault.mls.digest(ciphertext);
      const opened = this.#open(w.from, ciphertext, digest);
      if (opened === "missed" && !inOrder) return;
      const valid = typeof opened === "object" && isMessage(opened.content);
      this.#keep(w.seq, {
        at: w.at,
        sender: vault.hash(w.from),
        digest,
        edits: [],
        reactions: [],
        ...(valid ? opened : { invalid: opened !== "missed" }),
      });
    }
    this.#advance(w.seq);
  }

  #keep(seq: number, p: Plaintext): void {
    const room = this.#room;
    if (!p.content) return keep(room, seq, p);
    const own = p.sender === room.vault.hash(this.#me);
    keep(room, seq, {
      ...p,
      ...timerOf(room, p.content, p.at),
      ...(own && !p.audience && { audience: this.#audience(seq, p.at), copied: true }),
    });
    pin(room, seq);
    gain(room, seq, seq);
    if (!own) return owe(room, BATCHED);
    for (const file of p.content.files) room.vault.delete(`${room.prefix}upload/${toHex(file.media)}`);
  }

  /** Returns whom a message of another own device was for. */
  #audience(seq: number, at: number): string | undefined {
    const room = this.#room;
    if (!room.r.joined || this.#lists.importedSince(at)) return undefined; // the archive can supply it
    return room.vault.mls.audience(room.id, addresseesAt(room, seq), this.#server.now);
  }

  /** Returns whom a reaction or vote of another own device was for, unless a key was pinned since, which may be a thief's. */
  async #copiedAudience({ after, at }: wire.Entry): Promise<string | undefined> {
    const audience = this.#audience(after, at);
    return audience && (await lastPinnedAt(this.#room, audience)) <= at ? audience : undefined;
  }

  /** Decrypts a ciphertext, or finds it among this device's own. */
  #open(from: string, ciphertext: Uint8Array, digest: string): Opened {
    const room = this.#room;
    const { vault, id } = room;
    let sender = vault.hash(this.#me);
    const own = room.unsent.get(digest);
    let plaintext = own?.plaintext;
    try {
      if (plaintext) room.dropUnsent((u) => u.digest === digest);
      else ({ userHash: sender, plaintext } = vault.untrusted(digest, () => vault.mls.decrypt(id, ciphertext)));
    } catch (e) {
      if (!isBadInput(e)) throw e;
      if (e.code === "wrong_epoch") {
        const [claimed, current] = [vault.mls.header(ciphertext), vault.mls.info(id)];
        return sameBytes(claimed.group, current.group) && claimed.epoch < current.epoch ? "invalid" : "missed";
      }
      if (from === this.#me) {
        // this device may have sent it, with a store that was rolled back since
        room.r.rotate = true;
        room.unprepare();
      }
      return "invalid";
    }
    try {
      return { ...authored(room, this.#me, sender), content: unmarshal("Content", plaintext), audience: own?.audience };
    } catch {
      return "invalid";
    }
  }

  /** Returns the record of a message, and makes one if this device has not read it. It is undefined if the message is gone. */
  async target(seq: number): Promise<Plaintext | undefined> {
    const { vault, conversation } = this.#room;
    const known = await recordOf(this.#room, seq);
    if (known || !(seq > 0)) return known;
    const page = await this.#server.ask({ history: { conversation, from: seq, to: seq } }, "page");
    const w = page.items[0]?.message;
    if (w?.seq !== seq || w.deleted) return undefined;
    const ciphertext = isSecret(this.#room, seq) && w.kind === wire.KIND_CIPHERTEXT ? await this.original(w) : undefined;
    return { at: w.at, sender: vault.hash(w.from), digest: ciphertext ? vault.mls.digest(ciphertext) : "", edits: [], reactions: [] };
  }

  /** Reads an edit, a reaction, a vote or a closing. One that is invalid is ignored. */
  async #amendment(entry: wire.Entry): Promise<void> {
    const room = this.#room;
    const p = await this.target(entry.seq);
    const digest = room.vault.mls.digest(entry.data);
    const copied = entry.from === this.#me && !room.unsent.has(digest) ? await this.#copiedAudience(entry) : undefined;
    const opened = this.#open(entry.from, entry.data, digest);
    this.#passed(entry);
    if (!p || typeof opened !== "object" || toHex(opened.content.target) !== p.digest) return;
    const {
      sender,
      stranger,
      content: { type, text, data, card },
    } = opened;
    const own = sender === room.vault.hash(this.#me) && { at: entry.at, audience: opened.audience ?? copied };
    if (type === wire.CONTENT_EDIT && sender === p.sender && p.digest !== "") {
      // also if the message itself may be resent later
      p.edits = [...p.edits, { digest, text, data, card }].slice(-editsMax);
      if (p.content && p.waiting) {
        room.r.recount = true; // this edit is newer than the one that was requested
        return keep(room, entry.seq, { ...p, waiting: false });
      }
    } else if (type === wire.CONTENT_REACTION && text !== "" && utf8(text).length <= emojiMax) {
      p.reactions = [...p.reactions.filter((x) => x.sender !== sender), { digest, sender, stranger, emoji: text, ...own }];
    } else if (isPollEntry(opened.content) && p.digest !== "" && isUser(room, entry.from, sender)) {
      p.annotations = withEntries(p.annotations, [{ digest, sender, stranger, at: entry.at, type, data, ...own }]);
    } else {
      return;
    }
    keep(room, entry.seq, p);
  }

  async #handshake(entry: wire.Entry, h: wire.Handshake): Promise<void> {
    const room = this.#room;
    const { r, id, vault } = room;
    const mine = room.pending?.handshake;
    const own =
      mine &&
      sameBytes(h.signatureKey, vault.key) &&
      h.version === mine.version &&
      h.epoch === mine.epoch &&
      sameBytes(h.group, mine.group);
    const follows = r.joined && h.type !== wire.HANDSHAKE_CREATE && h.count === r.handshake.count + 1;
    const welcome = !own && (!r.rewound || h.incarnation === r.incarnation) && (await this.#server.download(id, h.welcome));
    const tree = welcome && (await this.#server.download(id, h.tree));
    const commit = !own && !tree && follows && (await this.#server.download(id, h.commit));
    // A restore gives sequences to other messages, so the cursor can be past the start of a new group.
    const starts = !!tree || (own && h.type !== wire.HANDSHAKE_COMMIT);
    if (starts && entry.after > r.since) r.checkResponses = true;
    if (starts && r.seq > entry.after) {
      await forget(room, entry.after + 1, r.seq);
      rewind(room, entry.after);
    }
    const before = new Set(r.joined && !starts ? vault.mls.leaves(id).map((leaf) => toHex(leaf.key)) : []);

    const at = entry.at / 1000;
    let changed: string[] | undefined;
    let bad = !!own || !!commit; // unless it leads to the epoch that the server announced
    try {
      if (own) {
        changed = vault.mls.confirm(id, at);
        r.rotate = false;
      } else if (welcome && tree) {
        changed = vault.untrusted(vault.mls.digest(welcome), () => vault.mls.welcome(id, welcome, tree, h.roster, at));
      } else if (commit) {
        const processed = vault.untrusted(vault.mls.digest(commit), () => vault.mls.process(id, commit, h.roster, at));
        if (processed.outcome === "applied") changed = processed.changed;
        bad = processed.outcome !== "removed";
      }
    } catch (e) {
      if (!isBadInput(e)) throw e;
    }
    const now = vault.mls.info(id);
    if (changed) {
      room.entered(
        entry,
        changed,
        vault.mls
          .leaves(id)
          .filter((leaf) => !before.has(toHex(leaf.key)))
          .map((leaf) => leaf.userHash),
      );
    }
    if (!changed || now.epoch !== h.epoch || !sameBytes(now.group, h.group) || !sameBytes(now.roster, h.roster)) {
      if (r.joined || room.pending) room.leave();
      if (bad) r.broken = toHex(h.group);
    }
    // What a third user sends is invalid. Preparing the group replaces it.
    if (isDirect(id) && r.peer && [...room.present()].some((hash) => !belongs(room, this.#me, hash))) room.live(this.#server).wanted = true;
    this.#passed(entry);
  }

  /** Deletes the plaintext of messages that were deleted, hidden or have expired up to a version. */
  async prune(version: number): Promise<void> {
    const room = this.#room;
    const { r, conversation } = room;
    for (let from = r.first; from > 0 && from <= r.seq;) {
      const page = await this.#server
        .ask({ amendments: { conversation, from, to: r.seq, since: r.amended } }, "amendments")
        .catch(ignorePermanent);
      if (!page) break;
      await forgetAmended(room, page);
      if (page.to < from) break;
      from = page.to + 1;
    }
    r.amended = version;
    room.save();
  }
}

export async function forgetAmended(room: Room, page: wire.Amendments): Promise<void> {
  for (const { from, to } of page.hidden) await forget(room, from, to);
  for (const a of page.amendments) if (a.deleted) await forget(room, a.seq, a.seq);
}
