import { addressOf } from "./address.js";
import type {
  AnyEvent, Audience, Badge, Body, ClientApi, Connection, Conversation, ConversationEvent, ConversationId, CreateOptions, Device, DeviceId, Draft, Edit, EventName, Events, Extras, StreamedReply,
  Held, HistoryQuery, Invitation, Invited, ListPage, ListQuery, MediaId, Member, Metadata, Options, Page, Policy, Presence, Profile, PushApi, Range, Role, SendOptions, UploadOptions, UserId,
  ControlChange, EditOptions, Failure, Feature, Message, Card, BanOptions, JoinRoomOptions,
} from "./api.js";
import type { FileContent, FileDetails, OutgoingFile, SendFileOptions } from "./attachment-api.js";
import { attachmentKinds, withCaption } from "./attachment.js";
import { Blobs } from "./blobs.js";
import { linkKey } from "./call.js";
import { encodeCard, linkCard } from "./card.js";
import { limitsOf, overridesOf } from "./controls.js";
import type { CallName, Calls, Link } from "./core/calls.js";
import { atMost as waitAtMost } from "./core/clock.js";
import type { CoreOptions } from "./core/core.js";
import { providerOf } from "./core/gate.js";
import type { Hooks } from "./core/hooks.js";
import type { LayerCalls } from "./core/layer.js";
import { stoppedPatch, type Patch } from "./core/patch.js";
import { callToken, fetchToken } from "./core/token.js";
import { AccountCalls } from "./devices-api.js";
import { Emitter } from "./emitter.js";
import type { DevicesApi } from "./encryption-api.js";
import { closedError, erasedError, noEncryption, ParleyError } from "./errors.js";
import { FallbackStore } from "./fallback-store.js";
import type { FoundMember, MentionQuery, MentionResult } from "./find-api.js";
import type { Copy } from "./forward.js";
import { plainId, uuidOf } from "./ids.js";
import { IndexedDBStore, NoDatabase, openWait } from "./indexeddb-store.js";
import type { LinkPreviewOptions } from "./link-api.js";
import { hostOf } from "./link.js";
import { Tickets } from "./media.js";
import { MemoryStore } from "./memory-store.js";
import { encodeMetadata } from "./metadata.js";
import { Mirror } from "./mirror.js";
import { ownerOf, storeName, type Owner } from "./owner.js";
import type { SendPollOptions, VoterPage } from "./poll-api.js";
import { pollMessage, voteValue } from "./poll.js";
import { pushApi } from "./push.js";
import { References } from "./references.js";
import { Writer } from "./reply-writer.js";
import { visits } from "./room.js";
import type { SearchOptions, SearchResult } from "./search-api.js";
import { SendOrder } from "./send-order.js";
import type { ExtrasRecord } from "./store.js";
import { Alone, Tabs } from "./tabs.js";
import type { MarkOptions, ThreadPage, ThreadSummary } from "./thread-api.js";
import { inThread } from "./thread.js";
import type { Timeline, TimelineOptions } from "./timeline-api.js";
import { LiveTimeline } from "./timeline/timeline.js";
import { ConversationView, kindNumber } from "./views.js";
import { randomHex, utf8, wellFormed } from "./wire/bytes.js";
import * as wire from "./wire/schema.js";

const messagesMax = 100_000;
const catchUpMax = 1_000;
/** How old the token may be that `open` read the user from, to be used once more. */
const tokenFresh = 30_000;
/** How long `open` waits for a token before it asks the app's store whose it is. */
const tokenWait = 3_000;
/** How long `close` waits for visits to end. */
const visitsWait = 3_000;

/** One user's device; see docs/sdk/javascript.md. */
export class Client implements ClientApi {
  readonly #mirror = new Mirror();
  readonly #emitter = new Emitter();
  readonly #tickets = new Tickets();
  readonly #blobs = new Blobs();
  readonly #order = new SendOrder();
  readonly #ids: References = new References(this);
  #link!: Link;
  #encryption: Options["encryption"];
  #store: Options["store"];
  #fetchLink: Options["fetchLink"];
  /** Of the server, for what comes by HTTP. */
  #base = "";
  #hooks: Hooks | undefined;
  readonly #writers = new Set<Writer>();
  readonly #listening = new AbortController();
  readonly push: PushApi = pushApi(() => this.#link);
  readonly #account = new AccountCalls(() => this.#link);
  readonly encryption: DevicesApi = {
    ...this.#account.api,
    resendRequests: (id) => this.#layer("resendRequests", id),
    approveResend: (id, user, device) => this.#layer("approveResend", id, user, device),
    lacking: (id, seq) => this.#layer("lacking", id, seq),
    excluded: (id, seq) => this.#layer("excluded", id, seq),
    status: (id) => this.#layer("status", id),
    safetyNumber: (id, user) => this.#layer("safetyNumber", id, user),
    verify: (id, user, number) => this.#layer("verify", id, user, number),
    unverify: (id, user) => this.#layer("unverify", id, user),
  };

  private constructor() {}

  /** Opens what the device holds, and starts. It does not wait for a connection. */
  static async open(options: Options): Promise<Client> {
    const c = new Client();
    const first = fetchToken(options, c.#listening);
    let answer: Owner | ParleyError | undefined;
    const asked = first.then((t) => (answer = ownerOf(t, options.subjectClaim)), (e: ParleyError) => (answer = e));
    await (options.store ? waitAtMost(tokenWait, asked) : asked);
    if (answer instanceof ParleyError && !(answer.cause instanceof Error)) throw answer; // a token function may throw offline
    const owner = answer ?? asked;
    const { parleyHooks: hooks } = options as { parleyHooks?: Hooks };
    const core = { ...coreOptions(options, reuse(first, options.token)), hooks };
    [c.#encryption, c.#store] = [options.encryption, options.store];
    c.#base = core.url;
    c.#hooks = hooks;
    c.#fetchLink = options.fetchLink;
    const told = {
      replace: (p: Patch) => c.#emitter.emit(c.#mirror.replace(p)),
      apply: (p: Patch) => {
        c.#emitter.emit(c.#mirror.apply(p));
        c.#account.hear(p);
        if (p.connection?.status !== "stopped") return;
        c.#blobs.clear();
        c.#emitter.end();
      },
      events: (...events: AnyEvent[]) => c.#emitter.emit(events),
    };
    const alone = () => Alone.open(core, options.store ?? new MemoryStore(), owner, told);
    if (options.store === undefined && "user" in owner && await canShare()) {
      const name = storeName(new URL(core.url).host, owner);
      c.#link = await Tabs.open({ core, name, owner, makeStore: () => new FallbackStore(name), told })
        .catch((e: unknown) => (e instanceof NoDatabase ? alone() : Promise.reject(e)));
    } else {
      c.#link = await alone().catch((e: unknown) => {
        c.#listening.abort(); // stops asking for a token
        throw e;
      });
    }
    Object.defineProperty(c, linkKey, { value: c.#link });
    c.#listen();
    hooks?.opened(c.#link);
    return c;
  }

  /** Closes all tabs' clients of the token's user, and deletes what this browser holds for him: for
   * logging out where `open` rejects, so that there is no client to `erase`. */
  static async erase(options: Pick<Options, "url" | "token" | "encryption" | "subjectClaim">): Promise<void> {
    if (typeof options.encryption === "object") await (await providerOf(options.encryption)).erase(undefined);
    if (!await canShare()) return; // then nothing is kept
    const name = storeName(new URL(options.url ?? pageURL()).host, ownerOf(await fetchToken(options), options.subjectClaim));
    await Tabs.erase(name, new IndexedDBStore(name));
  }

  /** Tries at once when the browser has a network again, or is looked at. */
  #listen(): void {
    if (!globalThis.document) return;
    const nudge = () => this.reconnect();
    // This does not call the token function again, because the user may be returning from its login window.
    const shown = () => document.visibilityState === "visible" && this.#link.call("nudge").catch(() => {});
    const { signal } = this.#listening;
    addEventListener("online", nudge, { signal });
    document.addEventListener("visibilitychange", shown, { signal });
  }

  get user(): UserId {
    return this.#mirror.user;
  }

  get device(): DeviceId {
    return this.#mirror.device;
  }

  get connection(): Connection {
    return this.#mirror.connection;
  }

  get bodyMax(): number {
    return this.#mirror.bodyMax;
  }

  get leader(): boolean {
    return this.#link.leader;
  }

  get durable(): boolean {
    return this.#link.durable;
  }

  /** Whether the server offered a feature in the last session. Without it, the feature's calls fail with `unsupported`. */
  supports(feature: Feature): boolean {
    if (feature === "link_previews" && this.#fetchLink) return true;
    return this.#mirror.features.includes(feature);
  }

  conversations(): readonly Conversation[] {
    return this.#mirror.conversations();
  }

  conversation(id: ConversationId): Conversation | undefined {
    return this.#mirror.conversation(this.#ids.local(id));
  }

  previews(ids: readonly ConversationId[]): void {
    this.#link.call("previews", [...ids].map((id) => this.#ids.local(id))).catch(() => {});
  }

  async send(id: ConversationId, body: Body, extras: SendOptions = {}): Promise<Draft> {
    const enter = this.#sender(body, extras);
    const where = { ...extras };
    return this.#ids.use(id, (to) => this.#order.add(to, inThread(this, to, where), (thread) => enter(to, thread)));
  }

  /** Checks and copies a message, and returns the function that puts it into the outbox. */
  #sender(body: Body, extras: SendOptions): (to: ConversationId, place?: ExtrasRecord) => Promise<Draft> {
    const { replyTo = 0, forwarded = false, mentions = [], media = [], key, markdown = false, thread = 0, threadOnly = false } = extras;
    const [card, mentionsEveryone] = [encodeCard(extras.card), !!extras.mentionsEveryone];
    const also = { replyTo, forwarded, mentions: [...mentions], media: media.map(plainId), metadata: encodeMetadata(extras.metadata) };
    const [kind, text, data] = typeof body === "string"
      ? [wire.KIND_TEXT, wellFormed(body), undefined]
      : [kindNumber(body.kind), undefined, copyOf(body.data)];
    if (card && !(text ?? data)?.length) throw new ParleyError("bad_card", "a card needs a text, for notifications and older apps");
    if (markdown && data) throw new ParleyError("bad_request", "only a text message can be Markdown");
    const all = { ...also, card, mentionsEveryone, markdown, thread, threadOnly };
    return (to, place) => this.#link.call("send", key ? to + key : randomHex(16), to, kind, text, data, { ...all, ...place });
  }

  /** Sends a copy of a message. Later messages for the conversation wait while it is made. */
  #sendCopy(id: ConversationId, make: (to: ConversationId) => Promise<Copy>): Promise<Draft> {
    return this.#ids.use(id, (to) => this.#order.add(to, make(to), (copy) => this.#sender(...copy)(to)));
  }

  /**
   * Copies a file into the outbox, and returns when it is stored on this device, also while offline. It is sent in order with the
   * conversation's other messages. After `no_media`, `too_large`, `store_full` or `outbox_full`, nothing was stored.
   */
  async sendFile(id: ConversationId, file: FileContent, options: FileDetails & SendFileOptions = {}): Promise<Draft> {
    return this.sendFiles(id, [{ ...options, file }], options);
  }

  /** Like `sendFile`, for up to 10 files in one message. */
  async sendFiles(id: ConversationId, files: readonly OutgoingFile[], options: SendFileOptions = {}): Promise<Draft> {
    const { replyTo = 0, forwarded = false, mentions = [], mentionsEveryone = false, caption = "", key } = options;
    const [card, metadata] = [encodeCard(options.card), encodeMetadata(options.metadata)];
    const extras = { replyTo, forwarded, mentions: [...mentions], mentionsEveryone, card, metadata };
    const { parleyFailure: failure } = options as { parleyFailure?: Failure };
    files = files.map((given) => ({ ...given, file: ArrayBuffer.isView(given.file) ? copyOf(given.file) : given.file }));
    return this.#ids.use(id, (conversation) => {
      const message = { id: key ? conversation + key : randomHex(16), conversation, files, caption, failure };
      return this.#order.add(conversation, inThread(this, conversation, options), (thread) =>
        this.#link.call("sendFiles", { ...message, extras: { ...extras, ...thread } }));
    });
  }

  /** Opens the rows of a chat screen. Close it with the screen. With `external:`, call `findConversation` first. */
  timeline(id: ConversationId, options: TimelineOptions = {}): Timeline {
    return new LiveTimeline(this, this.#link, this.#ids.checked(id), options);
  }

  drafts(id: ConversationId): readonly Draft[] {
    return this.#mirror.drafts(this.#ids.local(id));
  }

  async resend(draft: Draft | string): Promise<Draft> {
    return this.#link.call("resend", idOf(draft), randomHex(16));
  }

  async sendFirst(draft: Draft | string): Promise<void> {
    return this.#link.call("sendFirst", idOf(draft));
  }

  async discard(draft: Draft | string): Promise<void> {
    return this.#link.call("discard", idOf(draft));
  }

  async messages(id: ConversationId, range: Partial<Range> = {}): Promise<Held> {
    return this.#call("messages", id, range.from ?? 1, range.to ?? Infinity);
  }

  async history(id: ConversationId, query: HistoryQuery = {}): Promise<Page> {
    return this.#call("history", id, { ...query });
  }

  /** Returns the first unread message that mentions the user. Offline, it fails with `network` if the device lacks the messages. */
  async findMention(id: ConversationId, query: MentionQuery = {}): Promise<MentionResult> {
    return this.#call("findMention", id, { ...query });
  }

  /**
   * Finds messages whose text, caption or file names contain every part of the query. The server searches
   * plain messages. This device searches encrypted ones, and everything that it holds while it is offline.
   */
  async search(query: string, options: SearchOptions = {}): Promise<SearchResult> {
    const conversation = options.conversation && await this.#ids.resolve(options.conversation);
    return (await import("./search.js")).search(this.#link, query, { ...options, conversation });
  }

  /**
   * Puts a copy of a message, marked as forwarded, into the outbox of another conversation. Files need a connection.
   * The server can read what is forwarded from an encrypted conversation to a plain one.
   */
  async forward(from: ConversationId, seq: number, to: ConversationId): Promise<Draft> {
    return this.#sendCopy(to, async (target) =>
      (await import("./forward.js")).forward(this, this.#link, await this.#ids.resolve(from), seq, target, this.#hooks?.copyFile));
  }

  async edit(id: ConversationId, seq: number, body: string | Uint8Array, { card }: EditOptions = {}): Promise<void> {
    const [text, data] = typeof body === "string" ? [body, undefined] : [undefined, copyOf(body)];
    if (card === undefined) return this.#call("edit", id, seq, text, data);
    return this.#call("editWithCard", id, seq, text, data, encodeCard(card));
  }

  /** Replaces the caption of one of the user's own messages with files, as `edit` replaces a text. */
  async editCaption(id: ConversationId, seq: number, caption: string): Promise<void> {
    const { items: [m], partial } = await this.history(id, { after: seq - 1, limit: 1 });
    if (partial) throw new ParleyError("network", `not connected, and this device does not hold message ${seq}`);
    if (m?.type !== "message" || m.seq !== seq || !attachmentKinds.includes(m.kind)) throw new ParleyError("bad_request", `message ${seq} has no caption`);
    return this.edit(id, seq, withCaption(m.data, caption));
  }

  /** Starts a streamed reply. In an encrypted conversation, or without a connection, only the final text is sent. */
  streamReply(id: ConversationId, options: Extras & Pick<SendOptions, "markdown" | "thread" | "threadOnly"> = {}): StreamedReply {
    const { replyTo = 0, mentions = [], media = [], metadata, markdown = false } = options;
    const extras = { replyTo, mentions: [...mentions], media: media.map(plainId), metadata: encodeMetadata(metadata), markdown };
    const to = this.#ids.checked(id);
    const writer = new Writer(this.#link, to, this.bodyMax, (start) =>
      this.#order.add(to, inThread(this, to, options), (thread) => start({ ...extras, ...thread })));
    this.#writers.add(writer);
    void writer.done.then(() => this.#writers.delete(writer));
    return writer;
  }

  /** Asks the writer of a streamed reply to finish it. */
  async stopReply(id: ConversationId, seq: number): Promise<void> {
    return this.#call("stopText", id, seq);
  }

  /**
   * Sends the user's question to a failed reply again, as a new message. The question is the reply's `replyTo`, or else
   * the user's last message before it. Calling it twice for one reply sends one message.
   */
  async retryReply(id: ConversationId, seq: number): Promise<Draft> {
    return this.#sendCopy(id, async (to) => (await import("./forward.js")).retryReply(this, this.#link, to, seq, this.#hooks?.copyFile));
  }

  async edits(id: ConversationId, seq: number): Promise<readonly Edit[]> {
    return this.#call("edits", id, seq);
  }

  async deleteForEveryone(id: ConversationId, seqs: readonly number[]): Promise<void> {
    this.#checkDeletes();
    return this.#call("deleteForEveryone", id, [...seqs]);
  }

  #checkDeletes(): void {
    if (!this.#mirror.features.includes("backend_deletes")) return;
    throw new ParleyError("not_allowed", "only the backend can delete messages or set timers");
  }

  async deleteForMe(id: ConversationId, which: readonly number[] | Range): Promise<void> {
    return this.#call("deleteForMe", id, "from" in which ? { from: which.from, to: which.to } : [...which]);
  }

  async react(id: ConversationId, seq: number, emoji: string): Promise<void> {
    return this.#call("react", id, seq, emoji);
  }

  /** Pins a message for all members, or removes its pin. It needs a connection. It fails with `too_large` if there is no room. */
  async pinMessage(id: ConversationId, seq: number, pinned: boolean): Promise<void> {
    if (typeof pinned !== "boolean") throw new ParleyError("bad_request", "pinned must be true or false");
    return this.#call("pinMessage", id, seq, pinned);
  }

  /** Returns the pinned messages that this device can show, the latest pin first. Offline, it returns those that it holds. */
  async pinnedMessages(id: ConversationId): Promise<readonly Message[]> {
    return this.#call("pinnedMessages", id);
  }

  /** Puts a poll into the outbox: a question of up to 300 characters, and 2 to 12 options of up to 100. Fails with `bad_card`. */
  async sendPoll(id: ConversationId, question: string, options: readonly string[], settings: SendPollOptions = {}): Promise<Draft> {
    const { text, card } = pollMessage(question, options, settings);
    return this.send(id, text, { ...settings, card });
  }

  /** Replaces the user's vote with these indexes of options. An empty list retracts it. It needs a connection. */
  async vote(id: ConversationId, seq: number, options: readonly number[]): Promise<void> {
    return this.#call("annotate", id, seq, wire.ANNOTATION_VOTE, voteValue(options));
  }

  /** Closes a poll permanently, as its author or an admin. Later votes fail with `too_late`. */
  async closePoll(id: ConversationId, seq: number): Promise<void> {
    return this.#call("annotate", id, seq, wire.ANNOTATION_CLOSED, Uint8Array.of(1));
  }

  /** Returns a page of the users who chose an option. Fails with `not_allowed` for an anonymous poll, and in a channel. */
  async voters(id: ConversationId, seq: number, option: number, after = ""): Promise<VoterPage> {
    return this.#call("voters", id, seq, option, after);
  }

  /**
   * Returns the card for a link that the user has typed, to pass to `send`. `Options.fetchLink` fetches the page, or else the server.
   * Resolves with undefined after every failure to fetch, and by default in an encrypted conversation.
   */
  async previewLink(id: ConversationId, url: string, { evenIfEncrypted, signal }: LinkPreviewOptions = {}): Promise<Card | undefined> {
    if (!hostOf(url) || !this.supports("link_previews")) return undefined;
    if (!(evenIfEncrypted || await this.#call("isPlain", id)) || signal?.aborted) return undefined;
    try {
      const details = await (this.#fetchLink ? this.#fetchLink(url, signal) : this.#link.call("fetchLink", url));
      return details && !signal?.aborted ? linkCard(url, details) : undefined;
    } catch {
      return undefined;
    }
  }

  async report(id: ConversationId, seqs: readonly number[], reason: string, quotes: readonly string[] = []): Promise<void> {
    return this.#call("report", id, [...seqs], reason, [...quotes]);
  }

  async upload(id: ConversationId, file: Blob | Uint8Array, options: UploadOptions = {}): Promise<MediaId> {
    return this.#ids.use(id, (to) => this.#upload(to, file, options));
  }

  async uploadPicture(file: Blob | Uint8Array, options: UploadOptions = {}): Promise<string> {
    return "media:" + uuidOf(await this.#upload("", file, options));
  }

  /** Uploads the picture of a group or channel, and returns the `media:` reference to pass to `describe`.
   * Only members can download it. The server can read it, so in an encrypted conversation the call fails with `encrypted`. */
  async uploadGroupPicture(id: ConversationId, file: Blob | Uint8Array, options: UploadOptions = {}): Promise<string> {
    id = await this.#ids.resolve(id);
    return `media:${uuidOf(id)}/${uuidOf(await this.#upload(id, file, options, true))}`;
  }

  async #upload(id: ConversationId, file: Blob | Uint8Array, options: UploadOptions, picture = false): Promise<MediaId> {
    return (await import("./upload-blob.js")).uploadBlob(file instanceof Blob ? file : new Blob([file.slice()]), options, {
      ticket: (...args) => this.#link.call("upload", id, ...args),
      seal: picture ? undefined : this.#encryption && ((...args) => this.#layer("sealFile", id, ...args)),
      url: this.#base,
    });
  }

  async url(id: ConversationId, media: MediaId, name?: string): Promise<string> {
    [id, media] = [await this.#ids.resolve(id), plainId(media)];
    const copy = this.drafts(id).some((d) => d.attachments?.some((a) => a.media === media) && !d.media?.includes(media));
    if (copy) return (await this.#blobs.get(id + media, () => this.#link.call("draftFile", media)))!;
    // The core decides: the server can keep an encrypted conversation out of the mirror.
    const blob = this.#encryption && await this.#blobs.get(id + media, () => this.#layer("openFile", id, media));
    if (blob) return blob;
    const url = await this.#url(id, media);
    return name ? `${url}?name=${encodeURIComponent(wellFormed(name))}` : url;
  }

  async pictureUrl(picture: string): Promise<string> {
    if (!picture.startsWith("media:")) return picture;
    const [media, conversation = ""] = picture.slice(6).split("/", 2).map(plainId).reverse();
    return this.#url(conversation, media!);
  }

  async #url(id: ConversationId, media: MediaId): Promise<string> {
    return this.#address(await this.#tickets.get(media, () => this.#link.call("download", id, media)));
  }

  async #layer<N extends keyof LayerCalls>(name: N, ...[id, ...args]: Parameters<LayerCalls[N]>): Promise<Awaited<ReturnType<LayerCalls[N]>>> {
    return (await this.#ids.use(id, (of) => this.#link.call("encryption", name, of, ...args))) as Awaited<ReturnType<LayerCalls[N]>>;
  }

  /** Makes a call whose first argument is a conversation. */
  #call<N extends CallName>(name: N, ...[id, ...args]: Parameters<Calls[N]>): Promise<Awaited<ReturnType<Calls[N]>>> {
    return this.#ids.use(id as string, (of) => this.#link.call(name, ...([of, ...args] as unknown as Parameters<Calls[N]>)));
  }

  /** The server may name where a file is without saying who it is itself. */
  #address(url: string): Promise<string> {
    return this.#hooks?.resolve(url) ?? addressOf(url, this.#base);
  }

  async markRead(id: ConversationId, seq = Infinity, options: MarkOptions = {}): Promise<void> {
    return this.#call("markRead", id, seq, !!options.timelineOnly);
  }

  /** Marks a thread's replies up to `seq` as read, by default all. It works offline. */
  async markThreadRead(id: ConversationId, root: number, seq = Infinity): Promise<void> {
    return this.#call("markThreadRead", id, root, seq);
  }

  /** Makes a thread's later replies unread and notified for the user, or ends that until they reply or are mentioned there. */
  async followThread(id: ConversationId, root: number, following: boolean): Promise<void> {
    if (typeof following !== "boolean") throw new ParleyError("bad_request", "following must be true or false");
    return this.#call("followThread", id, root, following);
  }

  /** Returns a thread's summary from the server, also if the user cannot see its root. */
  async threadSummary(id: ConversationId, root: number): Promise<ThreadSummary> {
    return this.#call("threadSummary", id, root);
  }

  /** Returns a page of the conversation's threads from the server. */
  async threads(id: ConversationId, after = ""): Promise<ThreadPage> {
    return this.#call("threads", id, after);
  }

  async mute(id: ConversationId, until: Date | null): Promise<void> {
    return this.#call("prefer", id, { muteUntil: until === null ? 0 : Math.max(until.getTime(), 0) * 1000 });
  }

  async markUnread(id: ConversationId, unread: boolean): Promise<void> {
    return this.#call("markUnread", id, unread);
  }

  async archive(id: ConversationId, archive: boolean): Promise<void> {
    return this.#call("prefer", id, { archive });
  }

  async pin(id: ConversationId, pin: boolean): Promise<void> {
    return this.#call("prefer", id, { pin });
  }

  async block(user: UserId, blocked: boolean): Promise<Conversation> {
    return this.#made(await this.#link.call("block", user, blocked));
  }

  async list(query: ListQuery = {}): Promise<ListPage> {
    const { pinned, conversations, ...next } = await this.#link.call("list", { ...query });
    return { pinned: pinned.map((v) => new ConversationView(v)), conversations: conversations.map((v) => new ConversationView(v)), ...next };
  }

  async badge(): Promise<Badge> {
    return this.#link.call("badge");
  }

  async createDirect(user: UserId, options: Pick<CreateOptions, "metadata" | "encrypted"> = {}): Promise<Conversation> {
    return this.#create(options, () => this.#link.call("createDirect", user, encodeMetadata(options.metadata)));
  }

  async createGroup(title: string, users: readonly UserId[], options: CreateOptions = {}): Promise<Conversation> {
    return this.#create(options, () => this.#link.call("createGroup", title, [...users], options.key || randomHex(16), encodeMetadata(options.metadata), options.openHistory));
  }

  async #create({ encrypted }: CreateOptions, create: () => Promise<ConversationId>): Promise<Conversation> {
    if (encrypted && !this.#encryption) throw noEncryption();
    const id = await create();
    if (encrypted) await this.#link.call("encrypt", id);
    return this.#made(id);
  }

  async createChannel(title: string, options: Omit<CreateOptions, "encrypted"> = {}): Promise<Conversation> {
    if ((options as CreateOptions).encrypted) throw new ParleyError("bad_request", "channels cannot be encrypted");
    return this.#made(await this.#link.call("createChannel", title, options.key || randomHex(16), encodeMetadata(options.metadata)));
  }

  async findConversation(externalId: string): Promise<Conversation | undefined> {
    if (!externalId) throw new ParleyError("bad_request", "externalId is required");
    try {
      return this.conversations().find((c) => c.externalId === externalId && !c.left) ?? this.#made(await this.#link.call("findConversation", externalId));
    } catch (e) {
      if ((e as ParleyError).code === "not_member") return undefined;
      throw e;
    }
  }

  #made(id: ConversationId): Conversation {
    const v = this.#mirror.conversation(id);
    if (v === undefined) throw new ParleyError("unknown", `unknown conversation ${id}`);
    return v;
  }

  async rename(id: ConversationId, title: string): Promise<void> {
    return this.#call("rename", id, title);
  }

  async description(id: ConversationId): Promise<string> {
    return this.#call("description", id);
  }

  async describe(id: ConversationId, { encrypted, ...change }: {
    readonly description?: string;
    /** A reference from `uploadGroupPicture`, or a URL. */
    readonly picture?: string;
    readonly metadata?: Metadata | null;
    /** Turns on end-to-end encryption permanently, in a direct conversation or a group. */
    readonly encrypted?: true;
  }): Promise<void> {
    const { metadata } = change;
    if (encrypted) await this.#call("encrypt", id);
    if (encrypted && Object.keys(change).length === 0) return;
    return this.#call("describe", id, { ...change, metadata: metadata === undefined ? metadata : encodeMetadata(metadata) });
  }

  async govern(id: ConversationId, policy: Partial<Policy>): Promise<void> {
    return this.#call("govern", id, { ...policy });
  }

  /** Freezes a group or channel, or changes its slow mode or permissions, if `Conversation.may` allows. Absent values stay. */
  async control(id: ConversationId, { frozen, slowMode, permissions, public: open, maxLength, joinedBefore }: ControlChange): Promise<void> {
    const change = { frozen, slowMode, permissions: overridesOf(permissions), public: open, ...limitsOf(maxLength, joinedBefore) };
    return this.#call("control", id, change);
  }

  /** Stops a member of a lower role from writing until a time in the future. `undefined` ends that. */
  async silence(id: ConversationId, user: UserId, until: Date | undefined): Promise<void> {
    return this.#call("silence", id, user, until ? Math.max(until.getTime(), 1) * 1000 : 0);
  }

  async setTimer(id: ConversationId, seconds: number): Promise<void> {
    this.#checkDeletes();
    return this.#call("setTimer", id, seconds);
  }

  async addMembers(id: ConversationId, users: readonly UserId[], options: {
    /** Lets the new members read earlier messages, except encrypted ones. It needs an admin who can read all of them. */
    readonly shareHistory?: boolean;
  } = {}): Promise<void> {
    return this.#call("changeMembers", id, [...users], [], options.shareHistory);
  }

  async removeMembers(id: ConversationId, users: readonly UserId[]): Promise<void> {
    return this.#call("changeMembers", id, [], [...users]);
  }

  async leave(id: ConversationId): Promise<void> {
    for (const visit of visits.get(this) ?? []) visit.leaving(this.#ids.local(id));
    return this.#call("leave", id);
  }

  async setRole(id: ConversationId, user: UserId, role: Exclude<Role, "none">): Promise<void> {
    return this.#call("setRole", id, user, role);
  }

  async members(id: ConversationId): Promise<readonly Member[]> {
    return this.#call("members", id);
  }

  async invite(id: ConversationId, limits: { readonly expires?: Date; readonly uses?: number } = {}): Promise<Invitation> {
    return this.#call("invite", id, (limits.expires?.getTime() ?? 0) * 1000, limits.uses ?? 0);
  }

  async invitations(id: ConversationId): Promise<readonly Invitation[]> {
    return this.#call("invitations", id);
  }

  async takeBackInvitation(code: string): Promise<void> {
    return this.#link.call("takeBackInvitation", code);
  }

  async lookAtInvitation(code: string): Promise<Invited> {
    return this.#link.call("lookAtInvitation", code);
  }

  async join(code: string): Promise<Conversation> {
    return this.#made(await this.#link.call("join", code));
  }

  /** Follows a public channel. It fails with `bad_invite` if there is none with this external ID, and with `not_allowed` after a ban. */
  async joinRoom(externalId: string, options: JoinRoomOptions = {}): Promise<Conversation> {
    if (!externalId) throw new ParleyError("bad_request", "externalId is required");
    return this.#made(await this.#link.call("joinRoom", externalId, !!options.visit));
  }

  /** Leaves a room that this device has joined with `visit`, after its queued drafts. Any other follower, and staff, stay. */
  async endVisit(id: ConversationId): Promise<void> {
    return this.#call("endVisit", id);
  }

  /** Removes a user of a lower role from a room or public channel, and keeps them out. It needs the permission `remove_members`. */
  async ban(id: ConversationId, user: UserId, options: BanOptions = {}): Promise<void> {
    const { until, deleteMessages } = options;
    if (deleteMessages) this.#checkDeletes();
    if (until && !(until.getTime() > 0)) throw new ParleyError("bad_request", "until must be a valid date");
    return this.#call("changeBans", id, { ban: [user], banUntil: until && until.getTime() * 1000, deleteMessages });
  }

  /** Lifts a ban, unless the backend has set it. */
  async unban(id: ConversationId, user: UserId): Promise<void> {
    return this.#call("changeBans", id, { unban: [user] });
  }

  async presence(users: readonly UserId[]): Promise<readonly Presence[]> {
    return this.#link.call("presence", [...users]);
  }

  watch(ids: readonly ConversationId[]): void {
    this.#link.watch([...ids].map((id) => this.#ids.checked(id)));
  }

  typing(id: ConversationId, active: boolean): void {
    this.#call("typing", id, active).catch(() => {});
  }

  async devices(): Promise<readonly Device[]> {
    return this.#link.call("devices");
  }

  async revoke(device: DeviceId): Promise<void> {
    return this.#link.call("revoke", plainId(device));
  }

  async profiles(users: readonly UserId[]): Promise<readonly Profile[]> {
    return this.#link.call("profiles", [...users]);
  }

  /** Finds up to 50 current members of the user's groups by name. */
  async searchMembers(query: string): Promise<readonly FoundMember[]> {
    return this.#link.call("searchMembers", query);
  }

  async searchUsers(query: string, limit = 0): Promise<readonly Profile[]> {
    return this.#link.call("searchUsers", query, limit);
  }

  async setProfile(change: { readonly name?: string; readonly picture?: string; readonly lastSeenTo?: Audience; readonly hideReads?: boolean }): Promise<Profile> {
    return this.#link.call("setProfile", { ...change });
  }

  on<N extends EventName>(name: N, listener: (event: Events[N]) => void): () => void {
    return this.#emitter.on(name, listener);
  }

  /**
   * Calls the listener with every event of one conversation, and returns a function that unsubscribes.
   * The ID may be the SDK's or the backend's UUID, and the conversation need not be loaded yet.
   * With `external:` it must be: call `findConversation` first.
   */
  subscribe(id: ConversationId, listener: (event: ConversationEvent) => void): () => void {
    return this.#emitter.subscribe(this.#ids.checked(id), listener);
  }

  events(): AsyncIterableIterator<AnyEvent> {
    return this.#emitter.stream();
  }

  serverTime(): Date {
    return new Date(this.#mirror.clock.now());
  }

  reconnect(): void {
    this.#link.call("nudge", true).catch(() => {});
  }

  async close(): Promise<void> {
    this.#listening.abort();
    if (this.#writers.size) await Promise.all([...this.#writers].map((w) => w.abandon()));
    const visiting = [...visits.get(this) ?? []].map((visit) => visit.close());
    if (visiting.length > 0 && this.connection.status === "online") await waitAtMost(visitsWait, Promise.all(visiting));
    await this.#link.close();
    this.#closed(closedError());
  }

  /**
   * Sends the outbox, backs up, removes this device from the account and from the server, and then erases it.
   * Without `force`, it fails and erases nothing if a draft is unsent or one of these steps fails.
   */
  async logOut(options: { readonly force?: boolean } = {}): Promise<void> {
    await this.#link.call("logOut", !!options.force).catch((e: unknown) => (options.force ? undefined : Promise.reject(e)));
    await this.erase();
  }

  async erase(): Promise<void> {
    this.#listening.abort();
    await this.#link.erase();
    this.#closed(erasedError());
    // The layer's default store goes with the main one, so a lazy layer that fails to load leaves nothing behind.
    if (this.#encryption) await providerOf(this.#encryption).then((p) => p.erase(this.#store), () => {});
  }

  #closed(e: ParleyError): void {
    this.#blobs.clear();
    if (this.connection.status !== "stopped") this.#emitter.emit(this.#mirror.apply({ connection: stoppedPatch(e).connection! }));
    this.#emitter.end();
  }
}

/** Whether tabs can share a device: IndexedDB, and locks, which only secure pages have. */
async function canShare(): Promise<boolean> {
  let can = false;
  async function query(): Promise<void> {
    try {
      can = Boolean(globalThis.indexedDB && globalThis.BroadcastChannel && await globalThis.navigator?.locks?.query());
    } catch (e) {
      can = (e as Error).name !== "SecurityError"; // the user has blocked the site's storage
    }
  }
  await waitAtMost(openWait, query());
  return can;
}

function coreOptions(o: Options, token: Options["token"]): CoreOptions {
  const url = o.url ?? pageURL();
  const webSocket = o.webSocket ?? (globalThis as { WebSocket?: Options["webSocket"] }).WebSocket;
  if (webSocket === undefined) throw new ParleyError("bad_request", "the webSocket option is required");
  return {
    url, token, subjectClaim: o.subjectClaim, webSocket, subprotocol: o.subprotocol ?? "proto",
    device: { name: atMost(o.device?.name ?? deviceName(), 64), platform: atMost(o.device?.platform ?? (globalThis.document ? "web" : "node"), 32) },
    newDevice: o.newDevice, encryption: o.encryption, messagesMax: Math.max(o.messagesMax ?? messagesMax, 1), catchUpMax: Math.max(o.catchUpMax ?? catchUpMax, 1),
  };
}

function pageURL(): string {
  if (!globalThis.location?.host) throw new ParleyError("bad_request", "the url option is required");
  return `${location.protocol === "http:" ? "ws" : "wss"}://${location.host}/ws`;
}

/** Gives a token that was just fetched, or is still awaited, to the first who asks. */
function reuse(first: Promise<string>, token: Options["token"]): Options["token"] {
  let [until, used] = [Infinity, false];
  first.then(() => (until = performance.now() + tokenFresh), () => (used = true));
  return (signal?: AbortSignal) => {
    const fresh = !used && performance.now() < until;
    used = true;
    return fresh ? first : callToken(token, signal);
  };
}

/** What can be told of the browser, and of what it runs on. */
function deviceName(): string {
  const agent = globalThis.navigator?.userAgent ?? "";
  const found = [/Edg|Firefox|Chrome|Safari|Node/, /Android|iPhone|iPad|Windows|Mac|Linux/].map((r) => r.exec(agent)?.[0]);
  return found.filter(Boolean).join(" on ").replace("Edg", "Edge");
}

/** Text of so many bytes at most, without a character cut in two, and without the control characters that servers refuse. */
function atMost(text: string, bytes: number): string {
  let out = "";
  for (const c of text.replace(/[\p{Cc}\u2028\u2029]/gu, " ")) {
    if (utf8(out + c).length > bytes) break;
    out += c;
  }
  return out;
}

/** The app's bytes as they are now. Anything else, such as a text, would be sent as zeros. */
function copyOf(data: Uint8Array): Uint8Array {
  if (Object.prototype.toString.call(data) === "[object Uint8Array]") return new Uint8Array(data); // also of another window
  throw new ParleyError("bad_request", "data must be a Uint8Array");
}

function idOf(draft: Draft | string): string {
  return typeof draft === "string" ? draft : draft.id;
}
