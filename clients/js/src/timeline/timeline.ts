import type { ClientApi, ConversationEvent, ConversationId, Draft, Item, Message, Profile } from "../api.js";
import type { Link } from "../core/calls.js";
import { ParleyError } from "../errors.js";
import { crowdSize, isRoom } from "../room.js";
import type { Span } from "../store.js";
import type { Timeline, TimelineOptions, TimelineRow, TimelineState } from "../timeline-api.js";
import { randomHex } from "../wire/bytes.js";
import { Collapsed } from "./collapsed.js";
import { isRow, within } from "./items.js";
import { OneThread } from "./one-thread.js";
import { MessageWindow, type Selection } from "./window.js";

/** How many senders, quoted messages and keys of sent drafts are remembered, each. */
const rememberedMax = 1_000;
/** How many sequences a load can add beside the window, or around the target of a jump. */
const margin = 200;
/** How often the open polls of a channel are read again, and how many of the newest. */
const pollsEvery = 5_000;
const pollsMax = 10;
/** In a large channel, that interval is this many milliseconds for each follower, up to a limit. */
const pollsPerFollower = 5;
const pollsEveryMax = 120_000;
/** How often a room's size is read, in milliseconds. Its followers together make at most about 20 requests a second. */
const sizeEvery = { staff: 10_000, follower: 30_000, perFollower: 50 };
const everything = { from: 1, to: Infinity };
const none: readonly never[] = [];

type Source = ClientApi & { subscribe(id: ConversationId, listener: (event: ConversationEvent) => void): () => void };

function remember<K, V>(map: Map<K, V>, key: K, value: V): void {
  map.set(key, value);
  if (map.size > rememberedMax) map.delete(map.keys().next().value!);
}

/** Returns `old` if it has the same fields, so that a UI can skip it. */
function reused<T extends object>(old: T | undefined, next: T): T {
  const keys = Object.keys(next) as (keyof T)[];
  return old && keys.length === Object.keys(old).length && keys.every((key) => old[key] === next[key]) ? old : next;
}

function checked(name: string, value: number, min: number, max: number): number {
  if (Number.isInteger(value) && value >= min && value <= max) return value;
  throw new ParleyError("bad_request", `${name} must be an integer from ${min} to ${max}, not ${value}`);
}

/** Implements `Client.timeline`: it makes rows of a window's messages, the drafts, names, ticks and quoted messages. */
export class LiveTimeline implements Timeline {
  state: TimelineState = { rows: none, from: 1, to: 0, hasOlder: false, hasNewer: false, loading: true, partial: false };

  readonly #window: MessageWindow;
  readonly #selection: Selection | undefined;
  readonly #listeners = new Set<() => void>();
  readonly #stops: (() => void)[];
  readonly #senders = new Map<string, Profile | undefined>();
  /** For each sender without a name, the newest message that was checked for their erasure. */
  readonly #checked = new Map<string, number>();
  /** Messages outside the window, as `message` returns them. */
  readonly #quoted = new Map<number, Message | null | undefined>();
  /** The drafts that became messages, by sequence. */
  readonly #draftIds = new Map<number, string>();
  readonly #name = randomHex(8);
  /** The target of the last jump. */
  #target = 0;
  #publishing: Promise<void> | undefined;
  #sizeTimer: ReturnType<typeof setTimeout> | undefined;
  #pollTimer: ReturnType<typeof setTimeout> | undefined;
  #closed = false;

  constructor(
    private readonly client: Source,
    private readonly link: Link,
    private readonly id: ConversationId,
    { around, pageSize = 25, rowsMax = Math.max(200, 4 * pageSize), thread, collapseThreads, hold }: TimelineOptions,
  ) {
    const limits = { pageSize: checked("pageSize", pageSize, 1, 100), rowsMax: checked("rowsMax", rowsMax, 4 * pageSize, 500) };
    if (thread !== undefined) this.#selection = new OneThread(client, link, id, thread);
    else if (collapseThreads) this.#selection = new Collapsed(client, id, () => this.#window.refresh());
    this.#window = new MessageWindow(client, id, limits, () => this.#changed(), this.#selection, hold);
    this.#stops = [
      client.subscribe(id, (event) => this.#heard(event)),
      client.on("connection", ({ connection }) => {
        if (connection.status !== "online") return;
        this.#retry();
        this.#selection?.doubt?.(everything);
        // A sync reports changes only to the replies that the device holds.
        if (thread !== undefined) this.#window.refresh();
        if (!isRoom(client.conversation(id))) this.#refreshNames([...this.#senders.keys()], true);
      }),
      client.on("profile", ({ profile }) => {
        if (!this.#senders.has(profile.user)) return;
        this.#checked.delete(profile.user);
        this.#senders.set(profile.user, profile);
        this.#changed();
      }),
    ];
    void this.jumpTo(around);
  }

  readonly subscribe = (listener: () => void): (() => void) => {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  };

  readonly loadOlder = (): Promise<void> => this.#window.older().then(() => this.#publishing);
  readonly loadNewer = (): Promise<void> => this.#window.newer().then(() => this.#publishing);
  readonly jumpTo = (seq?: number): Promise<void> => {
    const around = Number.isInteger(seq) ? seq : undefined;
    this.#target = around ?? this.client.conversation(this.id)?.last ?? 0;
    this.#keepMessages();
    return this.#window.jump(around).then(() => this.#publishing);
  };

  readonly close = (): void => {
    this.#closed = true;
    this.#window.close();
    clearTimeout(this.#pollTimer);
    clearTimeout(this.#sizeTimer);
    this.#keepMessages();
    for (const stop of this.#stops) stop();
  };

  message(seq: number): Message | null | undefined {
    const [item] = within(this.#window.items, seq, seq);
    if (item && isRow(item)) return item.type === "message" ? item : null;
    if (!Number.isInteger(seq) || seq < 1) return null;
    if (!this.#quoted.has(seq)) void this.#fetchQuoted(seq);
    return this.#quoted.get(seq);
  }

  async #fetchQuoted(seq: number): Promise<void> {
    remember(this.#quoted, seq, undefined);
    // Otherwise any follower could make the whole crowd read an old message.
    const c = this.client.conversation(this.id);
    const page =
      isRoom(c) && c!.size > crowdSize
        ? await this.client.messages(this.id, { from: seq, to: seq }).then(
            ({ items }) => ({ items, partial: false }),
            () => undefined,
          )
        : await this.client.history(this.id, { after: seq - 1, limit: 1 }).catch(() => undefined);
    if (!page || page.partial || !this.#quoted.has(seq) || this.#quoted.get(seq) !== undefined) return;
    this.#quoted.set(seq, page.items[0]?.type === "message" ? page.items[0] : null);
    this.#changed();
  }

  #keepMessages(): void {
    const beside = (from: number, to: number): Span => [Math.max(from - margin, 1), to + margin];
    const quoted = [...this.#quoted.keys(), ...(this.#selection?.roots() ?? [])].map((seq): Span => [seq, seq]);
    const spans = this.#closed ? [] : [beside(this.#window.from, this.#window.to), beside(this.#target, this.#target), ...quoted];
    this.link.call("show", this.#name, this.id, spans).catch(() => {});
  }

  /** The server pushes a new name only to devices that are connected and watching. Without `all`, recent profiles are kept. */
  #refreshNames(users: readonly string[], all = false): void {
    this.link.call("knownProfiles", users, all).catch(() => {});
  }

  /** A sender without a name is shown by their ID, which must not outlast their erasure. */
  #checkSenders(): void {
    const newest = new Map<string, { from: string; seq: number }>();
    for (const { message } of this.state.rows) {
      if (!message || message.own || this.#senders.get(message.from)?.name !== "") continue;
      const { from, seq } = message;
      if (seq > (this.#checked.get(from) ?? 0)) newest.set(from, { from, seq });
    }
    for (const { from, seq } of newest.values()) remember(this.#checked, from, seq);
    if (newest.size > 0) this.link.call("checkSenders", this.id, [...newest.values()]).catch(() => {});
  }

  /** A channel pushes no votes. */
  #watchPolls(): void {
    const { client, id } = this;
    if (this.#pollTimer || this.#closed || client.connection.status !== "online" || client.conversation(id)?.kind !== "channel") return;
    const isOpen = ({ poll }: Message) => poll && !poll.closed && (!poll.closes || poll.closes > client.serverTime());
    const open = this.state.rows.flatMap(({ message }) => (message && isOpen(message) ? message.seq : [])).slice(-pollsMax);
    if (open.length === 0) return;
    const refresh = async () => {
      await Promise.allSettled(open.map((seq) => this.link.call("refresh", id, seq)));
      this.#pollTimer = undefined;
      this.#watchPolls();
    };
    const crowd = Math.min(client.conversation(id)!.size * pollsPerFollower, pollsEveryMax) * (0.5 + Math.random());
    this.#pollTimer = setTimeout(() => void refresh(), Math.max(pollsEvery, crowd));
  }

  /** A room pushes no joins. */
  #watchSize(): void {
    const c = this.client.conversation(this.id);
    if (this.#sizeTimer || this.#closed || this.client.connection.status !== "online" || !c || c.left || !isRoom(c)) return;
    const refresh = async () => {
      await this.link.call("readState", c.id).catch(() => {});
      this.#sizeTimer = undefined;
      this.#watchSize();
    };
    const crowd = Math.max(sizeEvery.follower, c.size * sizeEvery.perFollower) * (1 + Math.random());
    this.#sizeTimer = setTimeout(() => void refresh(), c.role === "member" ? crowd : sizeEvery.staff);
    (this.#sizeTimer as { unref?: () => void }).unref?.(); // it must not keep Node.js running
  }

  #retry(): void {
    for (const [seq, message] of this.#quoted) {
      if (message === undefined) this.#quoted.delete(seq);
    }
    const retries = [...this.#window.retries.values()];
    this.#window.retries.clear();
    for (const retry of retries) void retry();
    this.#changed();
  }

  #heard(event: ConversationEvent): void {
    switch (event.type) {
      case "messages":
        this.#window.apply(event);
        this.#refreshNames(event.items.map((item) => (item.type === "message" ? item.from : "")));
        // A load can also fail while the connection stays up.
        if (this.#window.retries.size > 0) this.#retry();
        return;
      case "amended":
        for (const seq of this.#quoted.keys()) {
          const [item] = within(event.items, seq, seq);
          if (item) this.#quoted.set(seq, item.type === "message" ? item : null);
          else if (event.again && seq >= event.again.from && seq <= event.again.to) this.#quoted.delete(seq);
        }
        return this.#window.apply(event);
      case "gone":
      case "restored":
        this.#quoted.clear();
        this.#draftIds.clear();
        this.#selection?.doubt?.(everything);
        return this.#window.reset();
      case "draft":
        if (event.draft.seq) remember(this.#draftIds, event.draft.seq, event.draft.id);
        return this.#changed();
      case "conversation":
        return this.#changed();
    }
  }

  /** Publishes once for all the events of a patch, so that a draft and its message swap in one step. */
  #changed(): void {
    this.#publishing ??= Promise.resolve().then(async () => {
      for (let users = this.#newSenders(); users.length > 0; users = this.#newSenders()) {
        for (const user of users) this.#senders.set(user, undefined);
        for (const profile of await this.link.call("knownProfiles", users).catch(() => none)) this.#senders.set(profile.user, profile);
      }
      this.#publishing = undefined;
      if (this.#closed) return;
      this.state = reused(this.state, this.#snapshot());
      this.#keepMessages();
      this.#checkSenders();
      this.#watchPolls();
      this.#watchSize();
      // Each listener has its own task, so that its exception reaches neither the others nor a load.
      for (const listener of this.#listeners) queueMicrotask(listener);
    });
  }

  #newSenders(): string[] {
    const users = new Set([this.client.user, ...this.#window.items.map((item) => (item.type === "message" ? item.from : ""))]);
    for (const user of this.#senders.keys()) {
      if (this.#senders.size <= rememberedMax) break;
      if (!users.has(user)) this.#senders.delete(user);
    }
    return [...users].filter((user) => user && !this.#senders.has(user));
  }

  #snapshot(): TimelineState {
    const { items, from, to, hasNewer, loaded, retries } = this.#window;
    const partial = retries.size > 0;
    const shows = (draft: Draft) => (draft.seq ?? Infinity) > to && (this.#selection?.showsDraft(draft) ?? true);
    const drafts = hasNewer && !partial ? none : this.client.drafts(this.id).filter(shows);
    const old = new Map(this.state.rows.map((row) => [row.key, row]));
    const rows = [...items.filter(isRow).map((item) => this.#itemRow(item)), ...drafts.map((draft) => this.#draftRow(draft))];
    const kept = rows.map((row) => reused(old.get(row.key), row));
    return { rows: reused(this.state.rows, kept), from, to, hasOlder: from > 1, hasNewer, loading: !loaded, partial };
  }

  #itemRow(item: Item): TimelineRow {
    if (item.type === "withheld") return { ...this.#content("", {}), key: `withheld ${item.to}`, withheld: item };
    const draftId = this.#draftIds.get(item.seq);
    const reached = item.own && this.client.conversation(this.id)?.tick(item.seq);
    const tick = reached === "read" && item.threadOnly ? "delivered" : reached; // the watermark passes it unseen
    const key = draftId ? `draft ${draftId}` : `message ${item.seq}`;
    return { ...this.#content(item.from, item), key, message: item, ...(tick && { tick }) };
  }

  #draftRow(draft: Draft): TimelineRow {
    return { ...this.#content(this.client.user, draft), key: `draft ${draft.id}`, draft };
  }

  #content(sender: string, { text, caption, attachments = none, replyTo }: Pick<Draft, "text" | "caption" | "attachments" | "replyTo">) {
    const profile = this.#senders.get(sender);
    const repliedTo = replyTo ? this.message(replyTo) : undefined;
    return {
      own: sender === this.client.user,
      senderName: profile?.name || sender,
      senderPicture: profile?.picture ?? "",
      text: text ?? caption ?? "",
      attachments,
      ...(repliedTo && { repliedTo }),
    };
  }
}
