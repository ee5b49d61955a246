import type { AnyEvent, Item } from "../api.js";
import { amend, withPush } from "../amend.js";
import { annotationsOf } from "../annotations.js";
import * as ranges from "../ranges.js";
import type { AmendmentRecord, MessageRecord } from "../store.js";
import { messageView } from "../views.js";
import { fromHex, toHex } from "../wire/bytes.js";
import type { Init } from "../wire/codec.js";
import * as wire from "../wire/schema.js";
import { messageOf, type Conv, type Translated } from "./conversation.js";
import type { Core } from "./core.js";
import { storedCount } from "./message-cache.js";
import { noteReaction } from "./last-reaction.js";
import type { Session } from "./session.js";

/** How many messages an event names that are different now. */
const eventMax = 500;
/** How many messages are looked through at once for one that can be shown in the list. */
const lookMax = 100;

// A message that is held may be changed. The server tells of it, and the news is taken over;
// but news may be lost, on the way or while the device is away. So each conversation knows up
// to which version all that it holds is known, and asks for what was changed since when it
// hears of a newer change than that. News raise this version too, as long as none is missing:
// in memory at once, in the store when the server has counted them (see `checked`).
//
// A page has laid over it what was changed before it was read. What is changed between that
// and its arrival comes as news of a message that is not held yet. So what a page brings is
// known as of the version that was heard of when it was asked for.
export class Amender {
  /** Conversations with news since the last check, and the version of the newest. */
  readonly #news = new Map<Conv, number>();

  readonly #core: Core;

  constructor(core: Core) {
    this.#core = core;
  }

  /** Takes over that a message was changed. */
  pushed(s: Session, w: wire.Amendment): void {
    const id = toHex(w.conversation);
    const v = this.#heard(s, id, w.version, w.thread === 0);
    if (!v) return;
    const { r } = v;
    // Only a channel has totals. In an encrypted conversation, they would let the server forge reactions.
    if (!r.encryptedSince) for (const totals of w.totals) this.#amend(v, { ...amendmentOf(id, w), ...totals, totals: true });
    const reacted = w.by === this.#core.meta.user && !w.body && !w.deleted;
    this.#amend(v, { ...amendmentOf(id, w), news: { mine: reacted ? w.emoji : undefined } });
    this.#outdate(v, w.seq, w.seq);
    if (w.deleted && w.seq > r.read && !v.holds(w.seq)) this.#core.inbox.askState(v); // whose it was is not known
    else if (w.deleted && r.pinnedMessages?.includes(w.seq)) this.#core.inbox.askState(v); // a channel pushes no state
    this.#core.put(v);
    this.#core.pulls.want(v);
  }

  /** Takes away messages that have disappeared for everybody. */
  expired(s: Session, w: wire.Expired): void {
    const id = toHex(w.conversation);
    const v = this.#heard(s, id, w.version, !this.#core.conversations.get(id)?.r.threaded);
    if (!v) return;
    for (const { from, to } of w.ranges) this.hide(v, from, to);
    if (w.ranges.some((x) => x.to > v.r.read)) this.#core.inbox.askState(v); // whose counts are others now
    this.#core.put(v);
    this.#core.pulls.want(v);
  }

  /**
   * Notes that a reply, which is about to be taken, has changed its root. `summarize` is exact only for the next message in order,
   * and only if it can tell whether the user follows. In all other cases the summary is read again.
   */
  replied(v: Conv, m: MessageRecord, version: number): void {
    const s = this.#core.session;
    if (!s || !m.thread) return;
    const exact = m.seq === v.r.tail + 1 && !m.mentionsEveryone && !v.reread && !this.#core.waiting.allFollow(v);
    this.#heard(s, v.r.id, version, exact);
  }

  /** Adds a message to the summary of its thread, if it is a reply. */
  summarize(v: Conv, { conversation, seq, from, at, thread, summary, deleted, mentions }: MessageRecord): void {
    if (thread || summary) v.r.threaded = true;
    if (!thread || deleted) return;
    const { user } = this.#core.meta;
    const reply = { seq, from, at, user, follows: from === user || !!mentions?.includes(user), direct: v.r.kind === wire.CONVERSATION_DIRECT };
    if (v.holds(thread)) this.#amend(v, { conversation, seq: thread, version: 0, editedAt: 0, deleted: false, reactions: [], reply });
  }

  /** Has all summaries read again. A reply that the user hides raises no root's version. */
  doubtSummaries(v: Conv): void {
    if (!v.r.threaded) return;
    v.asOf(0);
    this.#core.pulls.want(v);
  }

  /** Has the app read a range again if it may show replies there that the device does not hold. */
  #outdate(v: Conv, from: number, to: number): void {
    if (to < v.repliesFrom || ranges.missing(v.r.held, from, to).length === 0) return;
    this.#core.note({ type: "amended", id: v.r.id, items: [], again: { from, to } });
  }

  /** Notes the version of news, and returns the conversation if it is known. Unless they are `complete`, the rest is asked for. */
  #heard(s: Session, id: string, version: number, complete: boolean): Conv | undefined {
    const v = this.#core.conversations.get(id);
    if (!v || this.#core.inbox.outdated(s, id)) return undefined;
    const { r } = v;
    if (!complete && v.reread) v.reread.gap = true;
    const whole = complete && s.synced && v.sure >= r.amended;
    r.amended = Math.max(r.amended, version);
    if (whole) {
      v.sure = r.amended;
      this.#news.set(v, r.amended);
    }
    return v;
  }

  #amend(v: Conv, a: AmendmentRecord): void {
    if (!v.holds(a.seq)) return;
    if (a.summary) v.r.threaded = true;
    if (a.news) v.reread?.pushes?.push(a);
    this.#core.gate.stored(v, a.seq);
    v.untold.delete(a.seq); // the store will have it as it is
    if (v.r.preview?.seq === a.seq) v.r.preview = amend(v.r.preview, [a]) ?? v.r.preview;
    this.#core.change().changes.amendments.push(a);
  }

  /** No news were missing until now: what they brought is known for good. */
  checked(): void {
    for (const [v, version] of this.#news) {
      if (v.sure < version || !this.#core.holds(v)) continue;
      v.r.known = Math.max(v.r.known, version);
      this.#core.put(v);
    }
    this.#news.clear();
  }

  /** News may be missing. */
  missed(): void {
    this.#news.clear();
    for (const v of this.#core.conversations.values()) {
      v.sure = v.r.known;
      if (v.reread) v.reread.gap = true;
    }
  }

  /** Asks for the next part of what was changed about the messages held. */
  ask(v: Conv): Init<wire.Request> {
    const { held, amended, known, id } = v.r;
    const t = (v.reread ??= { from: 1, to: ranges.top(held), heard: amended, asOf: Infinity, gap: false });
    t.pushes = [];
    const from = ranges.within(held, t.from, t.to)[0]?.[0] ?? t.to;
    return { amendments: { conversation: fromHex(id), from, to: t.to, since: known } };
  }

  /** Takes over what was asked for. */
  take(v: Conv, page: wire.Amendments): void {
    const t = v.reread;
    if (!t) return;
    this.takeOver(v, page, t.pushes);
    t.from = page.to + 1;
    if (page.to >= page.from && ranges.within(v.r.held, t.from, t.to).length > 0) return;
    v.reread = undefined;
    v.r.known = Math.min(t.heard, t.asOf);
    v.sure = t.gap ? v.r.known : Math.min(v.r.amended, t.asOf);
    this.#core.put(v);
  }

  /** Takes over what was changed, and what the user has deleted for himself or has expired. */
  takeOver(v: Conv, page: wire.Amendments, pushes: readonly AmendmentRecord[] = []): void {
    for (const a of page.amendments) this.#amend(v, pushes.reduce(withPush, amendmentOf(v.r.id, a)));
    const before = ranges.size(v.r.hidden);
    for (const h of page.hidden) this.hide(v, h.from, h.to);
    if (ranges.size(v.r.hidden) > before) this.doubtSummaries(v);
  }

  /** Replaces held messages that the encryption layer reads differently now. They are as of a version. */
  replace(v: Conv, messages: readonly Translated[], asOf: number): void {
    const { r } = v;
    const all = messages.filter((w) => !w.deleted && v.holds(w.seq) && !ranges.run(r.hidden, w.seq)).map((w) => messageOf(r.id, w));
    for (const m of all) {
      v.untold.delete(m.seq);
      if (r.preview?.seq === m.seq) r.preview = m;
    }
    v.asOf(asOf);
    this.#core.change().changes.messages.push(...all);
    this.#core.note(...this.changed(all));
    this.#core.put(v);
    this.#core.pulls.want(v);
  }

  /** Takes away what the user has deleted for himself, or has expired. */
  hide(v: Conv, from: number, to: number): void {
    const { r } = v;
    this.remove(v, from, to);
    this.#core.cache.dropped(storedCount(r, ranges.within(r.held, from, to)));
    for (const [a, b] of ranges.missing(r.hidden, from, to)) {
      r.hidden = ranges.add(r.hidden, a, b);
      this.#outdate(v, a, b);
    }
  }

  /** Takes the messages of a range from the store and from the app. The range stays held. */
  remove(v: Conv, from: number, to: number): void {
    const { r } = v;
    const items: Item[] = [];
    if (r.reaction && r.reaction.seq >= from && r.reaction.seq <= to) delete r.reaction;
    for (const [a, b] of ranges.missing(r.hidden, from, to)) {
      for (const [x, y] of ranges.within(r.held, a, b)) {
        this.#core.change().cut(r.id, x, y);
        for (const seq of v.untold.keys()) if (seq >= x && seq <= y) v.untold.delete(seq);
        if (x <= v.told) items.push({ type: "withheld", conversation: r.id, from: x, to: Math.min(y, v.told) });
      }
    }
    if (items.length > 0) this.#core.note({ type: "amended", id: r.id, items });
    if (r.preview && (r.preview.seq >= from && r.preview.seq <= to || ranges.run(r.hidden, r.preview.seq))) {
      r.preview = undefined;
      void this.#findPreview(v).catch((e: unknown) => this.#core.storeBroke(e));
    }
    this.#core.put(v);
  }

  /** Looks in the store for the newest message that can be seen, and has older ones read if
   * there is none. */
  async #findPreview(v: Conv): Promise<void> {
    const core = this.#core;
    await core.committed();
    const { r } = v;
    const [from, to] = ranges.run(r.held, r.last) ?? [1, 0];
    for (let end = to; end >= from; end -= lookMax) {
      const m = (await core.messages(r.id, Math.max(end - lookMax + 1, from), end, lookMax)).at(-1);
      if (!m) continue;
      if (v.r !== r || r.preview && r.preview.seq >= m.seq) return;
      r.preview = m;
      core.put(v);
      return;
    }
    core.pulls.previews([r.id]);
  }

  /** Follows up messages that are different in the store now, and returns what tells of those
   * that were told before. */
  changed(messages: readonly MessageRecord[]): AnyEvent[] {
    const { conversations, meta, inbox } = this.#core;
    const told = new Map<Conv, MessageRecord[]>();
    for (const m of messages) {
      const v = conversations.get(m.conversation);
      if (!v) continue;
      // The version of a root can be a later reply's, so the state may count its deletion already.
      if (m.deleted && (!this.#uncount(v, m) || m.summary && m.seq > v.r.read)) inbox.askState(v);
      if (m.from === meta.user && noteReaction(v.r, m)) this.#core.put(v);
      if (m.seq > v.told) continue; // it comes as it is now
      const of = told.get(v);
      if (of) of.push(m);
      else told.set(v, [m]);
    }
    return [...told].map(([{ r: { id } }, all]) => {
      all.sort((a, b) => a.seq - b.seq);
      const more = all.splice(0, Math.max(all.length - eventMax, 0));
      return {
        type: "amended", id, items: all.map((m) => messageView(m, meta.user)),
        ...(more.length > 0 && { again: { from: more[0]!.seq, to: more.at(-1)!.seq } }),
      };
    });
  }

  /** Has a message that was deleted count no longer as unread, and mention nobody. */
  #uncount(v: Conv, m: MessageRecord): boolean {
    const { counts, own } = this.#core.inbox.tallyOf(m, 0);
    this.#core.put(v);
    return v.tally({ seq: m.seq, version: m.amended, gone: counts && !own ? 1 : 0, ...this.#core.waiting.shareOf(v, m, -1) });
  }
}

function amendmentOf(conversation: string, w: wire.Amendment): AmendmentRecord {
  return {
    conversation, seq: w.seq, version: w.version, editedAt: w.editedAt, deleted: w.deleted, moderated: w.moderated, reactions: w.reactions,
    ...annotationsOf(w.annotations), ...(w.own > 0 && { own: w.own }),
    ...(w.body && { body: { text: w.body.text, data: w.body.data, ...(w.body.card && { card: w.body.card }), ...(w.body.failed && { failed: true }) } }),
  };
}
