import { cardView } from "../card.js";
import { now } from "../core/clock.js";
import { hasLink } from "../link.js";
import { pollOf } from "../poll.js";
import { isRetry, isUnsure, NUMBER_REUSED, RETRY_IN_ORDER } from "../views.js";
import { fromHex, sameBytes, toHex, utf8, wellFormed } from "../wire/bytes.js";
import { marshal, unmarshal, type Init } from "../wire/codec.js";
import * as wire from "../wire/schema.js";
import { pin } from "./boundary.js";
import { Committer, mustRotate } from "./committer.js";
import type { Context } from "./context.js";
import { fileKeysOf } from "./files.js";
import { emojiMax, isSecret, NONE, recordOf } from "./plaintext.js";
import { changesFixedCard } from "./poll-count.js";
import type { Room, Unsent } from "./room.js";
import { isPermanent, Refused, STALE_EPOCH } from "./server.js";

const attemptsMax = 4;
const DONE: wire.ServerMessage = { replyTo: 0, done: {} };

/** Makes the core send a draft and those after it again, once `Layer.ready` allows it. */
function again(number: number): wire.ServerMessage {
  return { replyTo: 0, error: { code: RETRY_IN_ORDER, name: "retry_in_order", message: "", expected: number, retryAfterMs: 0 } };
}

/**
 * Returns a ciphertext. Receivers keep only a few skipped keys, so older ciphertexts are
 * not sent after it: only drafts that precede it in its stream stay reusable.
 */
function encrypt(room: Room, plaintext: Uint8Array, stream = 0n, number = 0): Uint8Array {
  for (const u of room.unsent.values()) {
    if (!u.reusable || (u.stream === stream && u.number < number)) continue;
    u.reusable = false;
    room.putUnsent(u);
  }
  return room.vault.mls.encrypt(room.id, plaintext);
}

/** Encrypts and stages what this device must recognise when it comes back. */
function stage(room: Room, plaintext: Uint8Array, stream: bigint, number: number, seq: number, audience?: string): Unsent {
  const ciphertext = encrypt(room, plaintext, stream, number);
  const u = {
    digest: room.vault.mls.digest(ciphertext),
    ciphertext,
    plaintext,
    stream,
    number,
    reusable: number > 0,
    seq,
    at: 0,
    audience,
  };
  room.putUnsent(u);
  return u;
}

/** Whether two contents were made from one draft. The timer and the target of a reply may have changed in between. */
function sameDraft(content: wire.Content, plaintext: Uint8Array): boolean {
  const draftOf = (c: wire.Content) => marshal("Content", { ...c, timer: 0, replyDigest: NONE, threadDigest: NONE });
  return sameBytes(draftOf(content), draftOf(unmarshal("Content", plaintext)));
}

function isPrepared(c: Context, room: Room): boolean {
  const live = room.live(c.server);
  live.prepared &&= room.r.joined && !room.pending && !mustRotate(room, c.server.now);
  return live.prepared;
}

/** Sends a draft. Drafts are pipelined: the room is free while the reply is awaited. */
export async function send(c: Context, room: Room, q: Init<wire.Send>): Promise<wire.ServerMessage> {
  const { stream = 0n, number = 0, replyTo, mentions, mentionsEveryone, media = [], thread, threadOnly } = q;
  const live = room.live(c.server);
  const started = await room.run(async () => {
    if (live.refusal && now() < live.refusal.until) throw live.refusal.error;
    if (!isPrepared(c, room) || live.waiting) return undefined;
    if (pollOf(q.card)?.anonymous) throw Refused.as("encrypted", "a poll in an encrypted conversation cannot be anonymous");
    const files: wire.FileKey[] = [];
    for (const id of media) {
      const file = (await fileKeysOf(room, toHex(id))).find((f) => f.key.length > 0);
      if (!file) throw Refused.as("no_media", `this device has no key for file ${toHex(id)}; upload it again`);
      files.push(file);
    }
    const target = replyTo ? await recordOf(room, replyTo) : undefined;
    const root = thread ? await recordOf(room, thread) : undefined;
    const plaintext = marshal("Content", {
      kind: q.kind,
      text: q.text,
      data: q.data,
      metadata: q.metadata,
      replyTo,
      forwarded: q.forwarded,
      mentions,
      mentionsEveryone,
      card: q.card,
      markdown: q.markdown,
      files,
      replyDigest: fromHex(target?.digest ?? ""),
      thread,
      threadOnly,
      threadDigest: fromHex(root?.digest ?? ""),
      timer: c.core.conversations.get(room.id)?.r.timer,
    });
    const old = [...room.unsent.values()].find(
      (x) => x.reusable && x.stream === stream && x.number === number && sameDraft(unmarshal("Content", x.plaintext), plaintext),
    );
    const u = old ?? stage(room, plaintext, stream, number, 0, room.vault.mls.audience(room.id, room.absent(), c.server.now));
    const onlySend = !old || !!old.refused; // no other send of these bytes can arrive
    if (u.refused) room.putUnsent(Object.assign(u, { refused: false }));
    const clear = { conversation: room.conversation, stream, number, replyTo, mentions, mentionsEveryone, media, thread, threadOnly };
    const request = { send: { ...clear, kind: wire.KIND_CIPHERTEXT, data: u.ciphertext } };
    const reply = room.vault.flush().then(() => c.server.write(request));
    room.inFlight = Promise.allSettled([room.inFlight, reply]).then(() => {});
    return { digest: u.digest, plaintext, onlySend, reply };
  });
  if (!started) return again(number);
  const { digest, plaintext, onlySend } = started;
  const m = await started.reply;
  const drop = () => room.dropUnsent((u) => u.digest === digest);
  const later = (task: () => Promise<void> | void) => void room.run(task).catch(() => {}); // the end of the epoch also cleans up
  if (m.sent?.version) {
    const { seq, at } = m.sent;
    pin(room, seq);
    later(() => {
      const u = room.unsent.get(digest);
      if (u) room.putUnsent(Object.assign(u, { seq, at }));
      c.reader(room).receipts();
    });
  } else if (m.sent) {
    // The receipt is that of an earlier send, which may have had other bytes.
    const { seq } = m.sent;
    later(async () => {
      if (room.r.seq < seq) await c.catchUp(room);
      if (room.r.seq >= seq) drop();
    });
  } else if (m.error?.code === STALE_EPOCH) {
    live.prepared = false;
    later(drop);
    return again(number);
  } else if (m.error && isPermanent(new Refused(m.error))) {
    if (onlySend) later(drop);
    if (m.error.code === NUMBER_REUSED) return (await findEarlier(c, room, stream, number, plaintext)) ?? m;
  } else if (m.error && onlySend && isRetry(m.error.code) && !isUnsure(m.error.code)) {
    later(() => {
      const u = room.unsent.get(digest);
      if (u) room.putUnsent(Object.assign(u, { refused: true }));
      return room.vault.flush();
    });
  }
  return m;
}

/**
 * Returns the receipt of a draft that was stored with other bytes: as plaintext before encryption
 * was turned on, or as an earlier ciphertext. It is undefined if another message has the number.
 */
async function findEarlier(
  c: Context,
  room: Room,
  stream: bigint,
  number: number,
  plaintext: Uint8Array,
): Promise<wire.ServerMessage | undefined> {
  const sent = await c.server.ask({ findSent: { conversation: room.conversation, stream, number } }, "sent");
  const p = await room.run(async () => {
    if (room.r.seq < sent.seq) await c.catchUp(room);
    return recordOf(room, sent.seq);
  });
  const other = p?.invalid || (p?.content && !sameDraft(p.content, plaintext));
  return other ? undefined : { replyTo: 0, sent };
}

/** Returns the card after an edit of only the text. A preview goes with its link. */
function keptCard(json: string | undefined, text: string): string | undefined {
  const card = cardView({ card: json })?.card;
  return card?.type === "link" && !hasLink(text, String(card.url)) ? "" : json;
}

export function edit(c: Context, room: Room, { seq = 0, text, data, card }: Init<wire.Edit>): Promise<wire.ServerMessage> {
  return amend(
    c,
    room,
    seq,
    (ciphertext) => ({ edit: { conversation: room.conversation, seq, data: ciphertext } }),
    async () => {
      const p = await c.reader(room).target(seq);
      if (!p) throw Refused.as(seq > 0 && seq <= room.r.seq ? "too_late" : "bad_request", `message ${seq} is deleted or does not exist`);
      if (p.sender !== room.vault.hash(c.me)) throw Refused.as("not_allowed", "only the author can edit a message");
      if (!p.content)
        throw Refused.as(
          "too_late",
          `message ${seq} ${isSecret(room, seq) ? "cannot be read on this device" : "was sent before encryption was turned on"}`,
        );
      if (changesFixedCard(p.content.card, card))
        throw Refused.as("not_allowed", "a call or a poll cannot be edited, and an edit cannot add one");
      const { kind } = p.content;
      if (kind === wire.KIND_TEXT ? data : text)
        throw Refused.as("bad_request", `an edit of message ${seq} needs ${kind === wire.KIND_TEXT ? "text" : "data"}`);
      // An encrypted edit is the whole content, so this device fills in what stays, as the server does for plaintext.
      const old = p.edits.at(-1) ?? p.content;
      const body = card !== undefined && !text && !data?.length ? old : { text: wellFormed(text ?? ""), data };
      if ((card ?? old.card) && !body.text && !body.data?.length) throw Refused.as("bad_card", "a card needs a text, for older apps");
      const keepsCard = card === undefined || card === (old.card ?? "");
      // The server cannot detect an edit that is repeated after a lost reply.
      if (old.text === body.text && sameBytes(old.data, body.data) && keepsCard) return undefined;
      return {
        type: wire.CONTENT_EDIT,
        kind,
        text: body.text,
        data: body.data,
        card: card ?? keptCard(old.card, body.text),
        target: fromHex(p.digest),
      };
    },
  );
}

export function react(c: Context, room: Room, { seq = 0, emoji = "" }: Init<wire.React>): Promise<wire.ServerMessage> {
  const { conversation } = room;
  if (emoji === "") return c.server.write({ react: { conversation, seq } });
  if (utf8(emoji).length > emojiMax) throw Refused.as("bad_request", `an emoji has at most ${emojiMax} bytes`);
  return amend(
    c,
    room,
    seq,
    (data) => ({ react: { conversation, seq, data } }),
    async () => {
      const p = await c.reader(room).target(seq); // without one, the server gives the reason
      return { type: wire.CONTENT_REACTION, text: emoji, target: p ? fromHex(p.digest) : NONE };
    },
  );
}

/** Sends an edit, a reaction, a vote or a closing. It holds the room, so that no other ciphertext overtakes it. */
export function amend(
  c: Context,
  room: Room,
  seq: number,
  request: (ciphertext: Uint8Array) => Init<wire.Request>,
  content: () => Promise<Init<wire.Content> | undefined>,
): Promise<wire.ServerMessage> {
  return room.run(async () => {
    await room.inFlight;
    for (let attempt = 1; ; attempt++) {
      await c.catchUp(room);
      if (!isPrepared(c, room)) await new Committer(c, room).prepare(true);
      const made = await content();
      if (!made) return DONE;
      const isResponse = made.type === wire.CONTENT_REACTION || made.type === wire.CONTENT_VOTE;
      const audience = isResponse ? room.vault.mls.audience(room.id, room.absent(), c.server.now) : undefined;
      const u = stage(room, marshal("Content", made), 0n, 0, seq, audience);
      await room.vault.flush();
      const m = await c.server.write(request(u.ciphertext));
      const stale = m.error?.code === STALE_EPOCH;
      if (stale || (m.error && isPermanent(new Refused(m.error)))) room.dropUnsent((x) => x.digest === u.digest);
      if (stale) room.unprepare();
      if (!stale || attempt === attemptsMax) return m;
    }
  });
}

/** Sends a note, within `Room.run`. It checks the group only if the server asks for that: a resend has its own encryption. */
export async function sendNote(c: Context, room: Room, note: Init<wire.Note>): Promise<void> {
  await Promise.all([c.keys.published(), room.inFlight]);
  for (let attempt = 1; ; attempt++) {
    if (attempt > 1 || !room.r.joined || room.pending || mustRotate(room, c.server.now)) await new Committer(c, room).prepare(true);
    const data = encrypt(room, marshal("Content", { type: wire.CONTENT_NOTE, note }));
    await room.vault.flush();
    try {
      await c.server.ask({ sendNote: { conversation: room.conversation, data } }, "done");
      return;
    } catch (e) {
      if (!(e instanceof Refused) || e.error.code !== STALE_EPOCH || attempt === attemptsMax) throw e;
    }
  }
}
