import type { Audience, Badge, Device, Draft, Edit, Held, HistoryQuery, Item, ListQuery, Message, Page, Presence, Profile, Range } from "../api.js";
import { attachmentKindOf } from "../attachment.js";
import { ParleyError, StoreError } from "../errors.js";
import { OPAQUE } from "../file-types.js";
import type { LinkDetails } from "../link-api.js";
import * as ranges from "../ranges.js";
import type { ExtrasRecord, FileRecord, Span } from "../store.js";
import { checkRoot } from "../thread.js";
import { audienceNumber, conversationData, deviceView, draftView, editView, itemsOf, messageView, presenceView, profileView } from "../views.js";
import { fromHex, toHex } from "../wire/bytes.js";
import type { Init } from "../wire/codec.js";
import type * as wire from "../wire/schema.js";
import { ANNOTATION_PIN } from "../wire/schema.js";
import { onlineWait } from "./ask.js";
import { messageOf, type Conv, type ConversationData } from "./conversation.js";
import type { FileMessage } from "./draft-files.js";
import { StoredCopies } from "./file-copies.js";
import type { Ticket } from "./layer.js";
import { fetchLink } from "./link-route.js";
import type { Entry } from "./pending.js";
import { pageMax } from "./pull.js";
import type { Filter, Host, Steps } from "./search.js";
import { ThreadCalls } from "./thread-calls.js";

/** How many users one request names. */
const usersMax = 200;
/** How many ranges one request deletes, and how many messages for everyone. */
const deletedMax = 100;
/** How many messages `messages` and `history` return at most. */
const messagesMax = 1_000;
const historyMax = 500;

/** What a tab may ask of the device. Everything here can be posted. */
export class Calls extends ThreadCalls {
  // The outbox

  async send(id: string, conversation: string, kind: number, text: string | undefined, data: Uint8Array | undefined, extras: ExtrasRecord): Promise<Draft> {
    return this.core.files.inOrder(conversation, () => {
      const d = this.core.outbox.enter(id, conversation, kind, text, data, extras);
      this.core.live.sent(conversation);
      return this.#entered(d);
    });
  }

  sendFiles(message: FileMessage): Promise<Draft> {
    this.core.live.sent(message.conversation);
    return new Promise((resolve, reject) => {
      this.core.files.enter(message, (d) => resolve(this.#entered(d))).catch(reject);
    });
  }

  /** Returns the outbox's copy of a file. A blob URL has the page's origin, so a document gets a type that runs no script. */
  async draftFile(id: string): Promise<Blob> {
    const type = this.draftFileRecord(id)?.type ?? OPAQUE;
    return new StoredCopies(this.core).read(id, attachmentKindOf(type) === "document" ? OPAQUE : type);
  }

  draftFileRecord(id: string): FileRecord | undefined {
    return this.core.files.all().find((file) => file.id === id);
  }

  /** `send` with a card, a thread or a mention of everyone. A leading tab with an older SDK fails at this name, and would drop them from `send`. */
  async sendExtended(...args: Parameters<Calls["send"]>): Promise<Draft> {
    return this.send(...args);
  }

  async resend(old: string, id: string): Promise<Draft> {
    const { files, outbox } = this.core;
    return files.inOrder(outbox.drafts.get(old)?.r.conversation ?? "", () => this.#entered(outbox.again(old, id)));
  }

  async #entered(d: Entry): Promise<Draft> {
    const draft = draftView(d.r);
    this.core.retryStore();
    await new Promise<void>((resolve, reject) => {
      d.takenBack = () => reject(new StoreError("store_full", "storage is full"));
      this.core.committed().then(resolve, reject);
    });
    return draft;
  }

  async discard(id: string): Promise<void> {
    this.core.outbox.discard(id);
    await this.core.committed();
  }

  // Reading

  #conversation(id: string): Conv {
    this.core.usable();
    const v = this.core.conversations.get(id);
    if (!v) throw new ParleyError("unknown", `unknown conversation ${id}`);
    this.core.touch(v);
    return v;
  }

  /** Asks the server for a conversation that no sync has brought yet. If that fails, the conversation stays unknown. */
  async #load(id: string): Promise<void> {
    const { core } = this;
    if (!core.session && core.connection.status === "offline") return;
    try {
      const { state } = await this.ask({ state: { conversation: fromHex(id) } }, true);
      if (state && core.session) core.inbox.state(core.session, state);
      await core.committed();
    } catch (e) {
      if (!["not_member", "network"].includes((e as ParleyError).code)) throw e;
    }
  }

  async messages(id: string, from: number, to: number): Promise<Held> {
    const v = this.#conversation(id);
    to = Math.min(to, v.r.last);
    from = Math.max(from, 1, to - messagesMax + 1);
    const held = ranges.within(v.r.held, from, to);
    const holes = ranges.missing(v.r.held, from, to).map(([a, b]) => ({ from: a, to: b }));
    return this.#reading(v, async () => {
      await this.core.settled();
      const items: Item[] = [];
      for (const span of held) items.push(...(await this.#items(id, span)));
      return { items, holes };
    });
  }

  /** Reads, while nothing of the conversation is dropped. */
  async #reading<T>(v: Conv, read: () => Promise<T>): Promise<T> {
    v.reading++;
    try {
      return await read();
    } finally {
      v.reading--;
    }
  }

  async #items(id: string, span: Span): Promise<Item[]> {
    return this.core.shown(itemsOf(id, span, await this.core.store.messages(id, span[0], span[1], messagesMax), this.core.meta.user));
  }

  async history(id: string, q: HistoryQuery): Promise<Page> {
    if (!this.core.conversations.has(id)) await this.#load(id);
    const v = this.#conversation(id);
    return this.#reading(v, () => this.#page(v, stretch(q, v.r.last)));
  }

  /** Reads the pinned messages as history, so that the device holds them offline and hears of their changes. */
  async pinnedMessages(id: string): Promise<Message[]> {
    if (!this.core.conversations.has(id)) await this.#load(id);
    const { pinnedMessages = [] } = conversationData(this.#conversation(id), this.core.meta.user);
    const pages = await Promise.all(pinnedMessages.map((seq) => this.history(id, { after: seq - 1, limit: 1 })));
    return pages.flatMap(({ items: [m] }) => (m?.type === "message" && !m.deleted && !m.unreadable ? m : []));
  }

  async #page(v: Conv, { from, to, anchor }: Stretch): Promise<Page> {
    let partial = false;
    for (let missing = ranges.missing(v.r.held, from, to); missing.length > 0 && !partial; missing = ranges.missing(v.r.held, from, to)) {
      // From the end that was asked for.
      const hole = anchor === from ? missing[0]! : missing.at(-1)!;
      partial = !(await this.#fill(v, hole, anchor !== from));
    }
    await this.core.settled();
    const held = partial ? ranges.run(ranges.within(v.r.held, from, to), anchor) : to < from ? undefined : ([from, to] as const);
    const [a, b] = held ?? (anchor === from ? [from, from - 1] : [to + 1, to]);
    const items = held === undefined ? [] : await this.#items(v.r.id, held);
    return { items, from: a, to: b, before: a > 1, after: b < v.r.last, partial };
  }

  /** Reads a part of a hole; false if the server can not be asked, or gives nothing. */
  async #fill(v: Conv, [from, to]: Span, backward: boolean): Promise<boolean> {
    const core = this.core;
    if (!core.session && core.connection.status === "offline") return false;
    const { incarnation } = core.meta;
    const { amended } = v.r;
    try {
      const m = await this.ask({ history: { conversation: fromHex(v.r.id), from, to, backward, limit: pageMax } }, true);
      if (!m.page || core.conversations.get(v.r.id) !== v || core.meta.incarnation !== incarnation) return false;
      core.inbox.takePage(v, m.page, amended);
      return ranges.size(ranges.missing(v.r.held, from, to)) < to - from + 1;
    } catch (e) {
      if (e instanceof ParleyError && e.code === "network") return false;
      throw e;
    }
  }

  /** Takes one step of a search, whose code is loaded on demand. */
  async search(step: keyof Steps, filter: Filter, argument: unknown): Promise<unknown> {
    if (filter.conversation && !this.core.conversations.has(filter.conversation)) await this.#load(filter.conversation);
    const host: Host = { core: this.core, ask: (q) => this.ask(q, false), fill: (v, span) => this.#fill(v, span, true) };
    return (await import("./search.js")).steps[step](host, filter, argument as never);
  }

  previews(ids: readonly string[]): void {
    this.core.pulls.previews(ids);
  }

  // Changing messages

  async edit(id: string, seq: number, text: string | undefined, data: Uint8Array | undefined): Promise<void> {
    await this.core.changes.submit({ conversation: id, seq, text, data: data && toHex(data) });
  }

  /** `edit` that replaces the card. It has its own name for the same reason as `sendExtended`. */
  async editWithCard(id: string, seq: number, text: string | undefined, data: Uint8Array | undefined, card: string): Promise<void> {
    await this.core.changes.submit({ conversation: id, seq, text, data: data && toHex(data), card });
  }

  async edits(id: string, seq: number): Promise<Edit[]> {
    const m = await this.ask({ edits: { conversation: fromHex(id), seq } }, true);
    return (m.edits?.bodies ?? []).map(editView);
  }

  async deleteForEveryone(id: string, seqs: readonly number[]): Promise<void> {
    for (const part of parts(seqs, deletedMax)) {
      await this.ask({ delete: { conversation: fromHex(id), ranges: rangesOf(part), forEveryone: true } }, true);
    }
  }

  async deleteForMe(id: string, which: readonly number[] | Range): Promise<void> {
    const v = this.#conversation(id);
    const all = "from" in which ? [{ from: Math.max(which.from, 1), to: Math.min(which.to, v.r.last) }] : rangesOf(which);
    // The server takes it of what it knows to be read.
    if (all.some((r) => r.to > v.r.confirmedRead && r.to <= v.r.read)) await this.#tellRead(v);
    for (const part of parts(all, deletedMax)) {
      await this.ask({ delete: { conversation: fromHex(id), ranges: part } }, true);
      if (this.core.conversations.get(id) !== v) return;
      for (const { from, to } of part) this.core.amender.hide(v, from, to);
      this.core.amender.doubtSummaries(v);
    }
    await this.core.committed();
  }

  async react(id: string, seq: number, emoji: string): Promise<void> {
    await this.core.changes.submit({ conversation: id, seq, emoji: emoji ?? "" });
  }

  async pinMessage(id: string, seq: number, pinned: boolean): Promise<void> {
    await this.annotate(id, seq, ANNOTATION_PIN, new Uint8Array(pinned ? [1] : []));
    await this.#load(id).catch(() => {}); // the list is in the state, whose push may come later
  }

  async report(id: string, seqs: readonly number[], reason: string, quotes?: readonly string[]): Promise<void> {
    await this.ask({ report: { conversation: fromHex(id), seqs, reason, quotes } }, false);
  }

  // Link previews

  /** Whether the device knows a conversation, and has never seen it encrypted. */
  isPlain(id: string): boolean {
    const { conversations, gate } = this.core;
    return !!conversations.get(id)?.stated && !gate.pins.has(id) && !gate.turning.has(id);
  }

  fetchLink(url: string): Promise<LinkDetails | undefined> {
    return fetchLink(this.core, url);
  }

  // Files

  async upload(id: string, size: number, type: string, sha256: Uint8Array): Promise<Ticket> {
    return ticketOf(await this.ask({ upload: { conversation: fromHex(id), size, type, sha256 } }, true));
  }

  async download(id: string, media: string): Promise<Ticket> {
    return ticketOf(await this.ask({ download: { conversation: fromHex(id), media: fromHex(media) } }, true));
  }

  async forwardFile(id: string, source: string, media: string): Promise<string> {
    return ticketOf(await this.ask({ forwardFile: { conversation: fromHex(id), source: fromHex(source), media: fromHex(media) } }, false)).media;
  }

  // The list

  async list(q: ListQuery): Promise<ListData> {
    const { after = "", limit, archived } = q;
    const m = await this.ask({ list: { cursor: fromHex(after), limit, archived } }, true);
    const { pinned = [], states = [], cursor } = m.listPage ?? {};
    if (this.core.session) await this.core.gate.previews(this.core.session, [...pinned, ...states]);
    const data = { pinned: this.#listed(pinned), conversations: this.#listed(states), ...(cursor?.length && { next: toHex(cursor) }) };
    await this.core.committed();
    return data;
  }

  /** Takes over states of the list. Their previews are shown, but not kept: they are cut.
   * Without a session the encryption layer has not checked them. */
  #listed(states: readonly wire.State[]): ConversationData[] {
    const { core } = this;
    return states.flatMap((w) => {
      const id = toHex(w.conversation);
      const s = core.session;
      if (s) core.inbox.state(s, w);
      const v = core.conversations.get(id);
      if (!v?.stated) return [];
      const data = conversationData(v, core.meta.user);
      return data.preview || !s || !w.preview ? data : { ...data, preview: messageView(messageOf(id, w.preview), core.meta.user) };
    });
  }

  async badge(): Promise<Badge> {
    const m = await this.ask({ badge: {} }, true);
    const { unread = 0, conversations = 0, mentions = 0, threads } = m.badge ?? {};
    return { unread, conversations, mentions, ...(threads && { threads }) };
  }

  // What the user alone sees

  async markRead(id: string, seq: number, timelineOnly = false): Promise<void> {
    if (!this.core.conversations.has(id)) await this.#load(id);
    const v = this.#conversation(id);
    if (!timelineOnly) this.core.threadMarks.readAll(v, seq);
    await this.core.marks.read(v, seq, timelineOnly);
    if (v.r.threadMarks?.length) await this.core.settled();
  }

  async markThreadRead(id: string, root: number, seq: number): Promise<void> {
    checkRoot(root);
    if (!this.core.conversations.has(id)) await this.#load(id);
    this.core.threadMarks.read(this.#conversation(id), root, seq);
    await this.core.settled();
  }

  async prefer(id: string, change: Pick<Init<wire.Prefer>, "muteUntil" | "archive" | "pin">): Promise<void> {
    await this.inTurn("prefer " + id, () => this.ask({ prefer: { conversation: fromHex(id), ...change } }, true));
  }

  /** Requests can overtake each other, so a conversation has one in flight. The latest value that was set meanwhile follows it. */
  async markUnread(id: string, unread: boolean): Promise<void> {
    const { flags } = this.core.marks;
    const flag = flags.get(id) ?? {};
    flags.set(id, flag);
    flag.next = unread;
    await (flag.done ??= this.#sendFlags(id, flag));
  }

  async #sendFlags(id: string, flag: { next?: boolean | undefined }): Promise<void> {
    try {
      do {
        const markUnread = flag.next;
        flag.next = undefined;
        const v = this.core.conversations.get(id);
        // A read mark that came to the server after the flag would clear it.
        if (markUnread && v && v.r.read > v.r.confirmedRead) await this.#tellRead(v);
        await this.ask({ prefer: { conversation: fromHex(id), markUnread } }, true);
      } while (flag.next !== undefined);
    } finally {
      this.core.marks.flags.delete(id);
    }
  }

  /** Has the server know how far the user has read. What he read of a store that was
   * restored meanwhile is not told. */
  async #tellRead(v: Conv): Promise<void> {
    await this.core.online(onlineWait);
    const { r } = v;
    const { id, read, timelineOnly } = r;
    if (r.incarnation !== this.core.meta.incarnation) return;
    await this.ask({ acknowledge: { marks: [{ conversation: fromHex(id), read, timelineOnly }] } }, true);
    if (v.r !== r) return;
    r.confirmedRead = Math.max(r.confirmedRead, read);
    this.core.put(v);
  }

  // People and devices

  async presence(users: readonly string[]): Promise<Presence[]> {
    const all: Presence[] = [];
    for (const part of parts(users, usersMax)) {
      const m = await this.ask({ presence: { users: part } }, true);
      all.push(...(m.presences?.presences ?? []).map(presenceView));
    }
    return all;
  }

  watch(tab: string, ids: readonly string[]): void {
    this.core.live.watch(tab, ids);
  }

  show(timeline: string, id: string, spans: readonly Span[]): void {
    this.core.live.show(timeline, id, spans);
  }

  typing(id: string, active: boolean): void {
    this.core.live.typing(id, active);
  }

  async profiles(users: readonly string[]): Promise<Profile[]> {
    const { live } = this.core;
    const found = new Map<string, Profile>();
    for (const user of users) {
      const p = live.profile(user);
      if (p) found.set(user, p);
    }
    if (!this.core.session && this.core.store.sideRecords && found.size < users.length) {
      const stored = await this.core.names.known(users);
      if (stored.length > 0 && (await this.unreachable())) return this.knownProfiles(users);
    }
    for (const part of parts(users.filter((u) => !found.has(u)), usersMax)) {
      const m = await this.ask({ profiles: { users: part } }, true);
      for (const p of live.profiled(m.profiles ?? { profiles: [] })) found.set(p.user, p);
    }
    return users.flatMap((u) => found.get(u) ?? []);
  }

  /** Answers from the device. Profiles that are missing or old, or all with `refresh`, are fetched and follow as events. */
  knownProfiles(users: readonly string[], refresh = false): Promise<Profile[]> {
    const { live, names } = this.core;
    for (const user of users) if (refresh || !live.profile(user)) names.want(user, true);
    return names.known(users);
  }

  checkSenders(id: string, messages: readonly Pick<Message, "from" | "seq">[]): Promise<void> {
    return this.inTurn("senders " + id, () => this.core.names.checkSenders(id, messages));
  }

  /** The results are not cached: they lack the user's own privacy settings. */
  async searchUsers(query: string, limit: number): Promise<Profile[]> {
    const m = await this.ask({ searchUsers: { query, limit } }, true);
    return (m.profiles?.profiles ?? []).map((p) => profileView(p, false));
  }

  async setProfile(change: { name?: string; picture?: string; lastSeenTo?: Audience; hideReads?: boolean }): Promise<Profile> {
    const { name, picture, lastSeenTo, hideReads } = change;
    const m = await this.ask({ setProfile: { name, picture, hideReads, lastSeenTo: lastSeenTo && audienceNumber(lastSeenTo) } }, true);
    const own = this.core.live.profiled(m.profiles ?? { profiles: [] })[0];
    if (own === undefined) throw new ParleyError("unavailable", "invalid server message");
    return own;
  }

  async devices(): Promise<Device[]> {
    const m = await this.ask({ devices: {} }, true);
    return (m.devices?.devices ?? []).map(deviceView);
  }

  async revoke(device: string): Promise<void> {
    await this.ask({ revokeDevice: { device: fromHex(device) } }, true);
  }

  async setPush(setPush: Init<wire.SetPush>): Promise<void> {
    await this.ask({ setPush }, true);
  }

  async pushSettings(): Promise<wire.PushSettings> {
    const { pushSettings } = await this.ask({ push: {} }, true);
    if (!pushSettings) throw new ParleyError("unavailable", "invalid server message");
    return pushSettings;
  }

  /** The browser says that there is a network again, or that somebody looks. */
  nudge(): void {
    this.core.nudge();
    this.core.session?.probe();
  }
}

/** A page of the list as it is posted. */
export interface ListData {
  readonly pinned: readonly ConversationData[];
  readonly conversations: readonly ConversationData[];
  readonly next?: string;
}

function ticketOf({ ticket }: wire.ServerMessage): Ticket {
  if (!ticket) throw new ParleyError("unavailable", "invalid server message");
  return { media: toHex(ticket.media), url: ticket.url };
}

/** The calls by name, as a tab makes them. */
export type CallName = keyof Calls;

/** Those that may have been carried out when their answer is lost, and then must not
 * be made again. */
export const once: ReadonlySet<CallName> = new Set(["changeMembers", "leave", "invite", "report", "control", "silence"]);

interface Stretch {
  readonly from: number;
  readonly to: number;
  readonly anchor: number;
}

/** Which sequences a query names, and from where they are wanted. */
function stretch(q: HistoryQuery, last: number): Stretch {
  const limit = Math.min(Math.max(Math.floor(q.limit ?? 50), 1), historyMax);
  if (q.after !== undefined) {
    const from = Math.max(q.after, 0) + 1;
    return { from, to: Math.min(last, from + limit - 1), anchor: from };
  }
  if (q.around !== undefined) {
    const anchor = Math.min(Math.max(q.around, 1), last);
    const from = Math.max(Math.min(anchor - (limit >> 1), last - limit + 1), 1);
    return { from, to: Math.min(last, from + limit - 1), anchor };
  }
  const to = Math.min(last, (q.before ?? Infinity) - 1);
  return { from: Math.max(to - limit + 1, 1), to, anchor: to };
}

function parts<T>(all: readonly T[], most: number): T[][] {
  const out: T[][] = [];
  for (let i = 0; i < all.length; i += most) out.push(all.slice(i, i + most));
  return out;
}

/** Sequences as ranges. */
function rangesOf(seqs: readonly number[]): Range[] {
  const out: { from: number; to: number }[] = [];
  for (const seq of [...seqs].sort((a, b) => a - b)) {
    const last = out.at(-1);
    if (last && seq <= last.to + 1) last.to = seq;
    else out.push({ from: seq, to: seq });
  }
  return out;
}

/** A device, wherever it is: in this tab or in another. */
export interface Link {
  readonly leader: boolean;
  readonly durable: boolean;
  call<N extends CallName>(name: N, ...args: Parameters<Calls[N]>): Promise<Awaited<ReturnType<Calls[N]>>>;
  watch(ids: readonly string[]): void;
  close(): Promise<void>;
  erase(): Promise<void>;
}
