import { createContext, useContext, useEffect, useState, type ComponentType } from "react";
import type {
  Client,
  Connection,
  Conversation,
  ConversationId,
  Item,
  SendOptions,
  Message,
  Presence,
  Profile,
  UserId,
} from "@parleychat/client";
import { isRoom } from "@parleychat/client";
import { isBlank } from "@parleychat/client/text";
import { mayType } from "../base/may.ts";
import { Files } from "../uploads/files.ts";
import { t, useLanguage } from "../base/i18n.ts";
import { kept, tabKept } from "../base/kept.ts";
import { followServerTime } from "../base/server-time.ts";
import { inputKey, type ThreadTarget } from "../base/thread.ts";
import { blockedUsers } from "../base/waiting.ts";
import { watchControls } from "./control-changes.ts";
import { InputTexts } from "./input-texts.ts";
import { Unfinished } from "./unfinished.ts";
import type { UploadStore } from "../uploads/upload-store.ts";
import { Uploads } from "../uploads/uploads.ts";

/** Person is what a user is shown as. */
export interface Person {
  readonly user: UserId;
  readonly name: string;
  readonly picture: string;
}

/** News is something that the user should know until he puts it away. */
export interface News {
  readonly id: string;
  readonly tone: "danger" | "calm";
  readonly text: string;
  readonly action?: { readonly label: string; readonly run: () => void };
}

/** What `Calls` adds to conversations. They find it here, so that an app without calls bundles none of it. */
export interface CallParts {
  readonly Buttons: ComponentType<{ conversation: Conversation }>;
  readonly Banner: ComponentType<{ conversation: Conversation }>;
  readonly Card: ComponentType<{ message: Message }>;
  /** The call screen hides the page, so the user reads nothing. */
  readonly covering: boolean;
}

/** Begun is what an input has besides its text. */
interface Begun {
  answers?: Message | undefined; // is what the text will answer
  editing?: Message | null;
  edited?: string | undefined; // the sequence of `editing`, a space, and its new text
  alsoToChat?: boolean;
  removedLink?: string;
}

/**
 * Live is the client as components see it: what to show now, and who must draw
 * again when that changes. Topics are "connection", "list", "people", "presence",
 * "news", "minute", "unfinished", "thread", and for each conversation its id. What happens between two frames is
 * drawn once.
 */
export class Live {
  readonly news: News[] = [];
  /** Whether the client has the encryption layer. */
  canEncrypt = true;
  /** The connection when it was last online. Only then does it say what the operator allows. */
  lastOnline: Connection | undefined;
  /** Rises with every render that `changed` causes. */
  version = 0;
  /** What the banner says while no token can be fetched, if tokens do not come from the server. */
  tokenFailureText = "";
  requestedThread: ThreadTarget | undefined;
  /** Without `seq`, it is the first unread mention. `skip` lets the user read on from there, past the unread messages before it. */
  requestedMessage: { readonly conversation: ConversationId; readonly seq?: number | undefined; readonly skip?: boolean } | undefined;
  /** Where the user has stopped reading, by `inputKey`: a message, and how far its end was below the top of the pane. */
  readonly places = new Map<string, { readonly seq: number; readonly bottom: number }>();
  /** The messages that each open room shows. */
  readonly roomItems = new Map<ConversationId, readonly Item[]>();
  /** Its topic is "call parts". */
  callParts: CallParts | undefined;
  readonly files: Files;
  readonly uploads: Uploads;
  readonly unfinished: Unfinished;
  readonly texts = new InputTexts(
    () => this.begunKey(""),
    (input) => this.changed("list", `text ${input}`),
  );
  private readonly people = new Map<UserId, Person>();
  private readonly presences = new Map<UserId, Presence>();
  private readonly writing = new Map<ConversationId, Begun>();
  private readonly typists = new Map<ConversationId, Set<UserId>>();
  private readonly listeners = new Map<string, Set<() => void>>();
  private readonly watched: ConversationId[] = [];
  private readonly stale = new Set<string>();
  private readonly delayed = new Set<string>();
  private blocked: { of: readonly Conversation[]; users: readonly UserId[] } | undefined;
  private readonly wanted = new Set<UserId>();
  private readonly ends: (() => void)[] = [];
  private readonly named = new WeakSet<Conversation>();
  private listed: { of: readonly Conversation[]; chats: readonly Conversation[]; archive: readonly Conversation[] } | null = null;

  constructor(
    readonly client: Client,
    store: UploadStore,
    account: string,
  ) {
    followServerTime(client);
    this.unfinished = new Unfinished(account, () => this.changed("unfinished"));
    this.files = new Files(client);
    this.uploads = new Uploads(client, store);
    const { on } = { on: client.on.bind(client) };
    const noteConnection = () => {
      if (client.connection.status === "online") this.lastOnline = client.connection;
    };
    noteConnection();
    this.ends.push(
      on("connection", noteConnection),
      on("connection", () => this.changed("connection")),
      on("stopped", ({ error }) => {
        if (error.code === "erased") this.forget(); // each tab has texts that only it can remove
        this.changed("connection");
      }),
      on("conversation", (e) =>
        isRoom(client.conversation(e.id)) ? this.changedInRoom("list", e.id) : this.changed("list", e.id, `typing ${e.id}`),
      ),
      on("gone", (e) => this.changed("list", e.id)),
      on("draft", (e) => {
        this.files.own(e.draft);
        this.listed = null;
        this.changed("list", "outbox", e.id);
      }),
      on("messages", (e) => {
        for (const i of e.items) if (i.type === "message") this.stopped(e.id, i.from);
      }),
      on("presence", (e) => {
        this.presences.set(e.presence.user, e.presence);
        this.changed("presence");
      }),
      on("profile", (e) => this.learn(e.profile)),
      on("typing", (e) => this.typed(e.id, e.user, e.active)),
      on("restored", () =>
        this.tell({
          id: "restored",
          tone: "calm",
          text: t(
            "The server was restored from a backup, or lost power. " +
              "Some recent messages may be missing. Any that you sent are marked as not sent.",
          ),
        }),
      ),
      on("encryption", () => this.putAway("unavailable")), // it works again
      on("trouble", ({ error: { code, message } }) => {
        const storage = code.startsWith("store_");
        const keys = storage && message.startsWith("encryption");
        if (storage && !keys && !client.durable) return this.warnOfMemory();
        this.tell(
          // Those texts speak of a browser.
          (globalThis.document && troubles()[keys ? "keys" : code]) ?? {
            id: code,
            tone: "danger",
            text: t("Something went wrong: {reason}", { reason: message }),
          },
        );
      }),
    );
    const draw = () => this.draw(); // a page that was hidden meanwhile gets no frame
    globalThis.document?.addEventListener("visibilitychange", draw);
    this.ends.push(() => globalThis.document?.removeEventListener("visibilitychange", draw));
    globalThis.addEventListener?.("storage", this.texts.follow);
    this.ends.push(watchControls(client), () => globalThis.removeEventListener?.("storage", this.texts.follow));
    const minute = setInterval(() => this.changed("list", "presence", "minute"), 60_000); // "today" and "3 min ago" get old
    this.ends.push(() => clearInterval(minute));
    if (!globalThis.document) return;
    const surviving = client.conversations().flatMap(({ id }) => client.drafts(id));
    // It is loaded now, because there may be no network when it is needed.
    import("./unsent-texts.ts").then(
      (m) => this.ends.length > 0 && this.ends.push(m.keepUnsentTexts(this, this.begunKey(""), surviving)),
      () => undefined,
    );
  }

  close(): void {
    for (const end of this.ends.splice(0)) end();
    this.listeners.clear();
  }

  subscribe(topic: string, draw: () => void): () => void {
    let set = this.listeners.get(topic);
    if (!set) this.listeners.set(topic, (set = new Set()));
    set.add(draw);
    return () => {
      set.delete(draw);
    };
  }

  /** changed has the components of these topics draw again, soon and once. */
  changed(...topics: string[]): void {
    const first = this.stale.size === 0;
    for (const t of topics) this.stale.add(t);
    if (!first) return;
    if (globalThis.document?.hidden !== false) setTimeout(() => this.draw(), 50);
    else requestAnimationFrame(() => this.draw());
  }

  /** Is `changed`, but draws only a few times a second, so that a busy room leaves time for typing. */
  changedInRoom(...topics: string[]): void {
    if (this.delayed.size === 0) {
      setTimeout(() => {
        this.changed(...this.delayed);
        this.delayed.clear();
      }, roomDrawsEvery);
    }
    for (const topic of topics) this.delayed.add(topic);
  }

  /** Reports whether a message is a blocked user's in a room. */
  hides({ conversation = "", from = "", notice }: Partial<Message>): boolean {
    const of = this.client.conversations();
    if (this.blocked?.of !== of) this.blocked = { of, users: blockedUsers(this.client) };
    return !notice && this.blocked.users.includes(from) && isRoom(this.client.conversation(conversation));
  }

  /** Reports whether a message is shown without its sender. A banned stranger could otherwise go on writing by changing their name. */
  nameless(m: Message): boolean {
    const c = m.deleted && !m.own && !m.notice && this.client.conversation(m.conversation);
    return !!c && (isRoom(c) || (c.kind === "channel" && !!m.moderated)); // a room may be closed for a while
  }

  private draw(): void {
    const topics = [...this.stale];
    this.stale.clear();
    this.version++;
    const draws = new Set(topics.flatMap((t) => [...(this.listeners.get(t) ?? [])]));
    for (const d of draws) d();
  }

  /** list is the conversations to which the user belongs, or where something is left
   * that was not sent: those that are archived, or all others. The client has them in
   * their order. */
  list(archived = false): readonly Conversation[] {
    const all = this.client.conversations();
    if (this.listed?.of !== all) {
      const shown = all.filter((c) => !c.left || this.client.drafts(c.id).length > 0);
      this.listed = { of: all, chats: shown.filter((c) => !c.archived), archive: shown.filter((c) => c.archived) };
    }
    return archived ? this.listed.archive : this.listed.chats;
  }

  /** person is whom a user is shown as; his profile is asked for if it is not known. */
  person(user: UserId): Person {
    const known = this.people.get(user);
    if (known) return known;
    if (user && !this.wanted.has(user)) {
      this.wanted.add(user);
      if (this.wanted.size === 1) setTimeout(() => this.ask(), 20);
    }
    return { user, name: user || erasedName(), picture: "" };
  }

  private async ask(): Promise<void> {
    const users = [...this.wanted].slice(0, 200);
    try {
      for (const p of await this.client.profiles(users)) this.learn(p);
    } catch {
      /* asked again when it is shown again after the connection is back */
    }
    for (const u of users) this.wanted.delete(u);
    if (this.wanted.size > 0) setTimeout(() => this.ask(), 20);
  }

  learn(p: Pick<Profile, "user" | "name" | "picture">): void {
    if (!p.user) return;
    const before = this.people.get(p.user);
    if (before && before.picture === p.picture && before.name === (p.name || p.user)) return;
    this.remember({ user: p.user, name: p.name || p.user, picture: p.picture });
    this.changed("people");
  }

  /** Keeps a person, without drawing anything again. */
  remember(person: Person): void {
    this.people.delete(person.user);
    this.people.set(person.user, person);
    if (this.people.size > peopleMax) this.people.delete(this.people.keys().next().value!);
  }

  name(user: UserId): string {
    return user === this.client.user ? t("You") : this.person(user).name;
  }

  /** face is what a conversation is shown as: its title, or the other one. */
  face(c: Conversation): { id: string; name: string; picture: string; group: boolean } {
    if (c.members && !this.named.has(c)) {
      this.named.add(c);
      for (const m of c.members) this.learn(m);
    }
    if (c.kind !== "direct")
      return {
        id: c.id,
        name: (!isBlank(c.title) && c.title) || (c.kind === "channel" ? t("Channel") : c.backendOwned ? t("Chat") : t("Group")),
        picture: c.picture,
        group: true,
      };
    const user = c.peer?.user ?? "";
    const known = this.people.get(user);
    return {
      id: user,
      name: known?.name || c.peer?.name || user || erasedName(),
      picture: known?.picture ?? c.peer?.picture ?? "",
      group: false,
    };
  }

  presence(user: UserId): Presence | undefined {
    return this.presences.get(user);
  }

  /** askPresences asks about people who are shown and whose conversations are not open:
   * of those nothing is told. */
  async askPresences(users: UserId[]): Promise<void> {
    try {
      for (const p of await this.client.presence(users)) this.presences.set(p.user, p);
      this.changed("presence");
    } catch {
      /* asked again */
    }
  }

  /** watch asks for a conversation's typing and presence events, until the returned function is called. */
  watch(id: ConversationId): () => void {
    const apply = () => this.client.watch([...new Set(this.watched)].slice(-watchedMax));
    this.watched.push(id);
    apply();
    return () => {
      this.watched.splice(this.watched.lastIndexOf(id), 1);
      apply();
    };
  }

  /** typing names who writes in a conversation now. */
  typing(id: ConversationId): UserId[] {
    const c = this.client.conversation(id);
    // The server passes on nothing from a user who can no longer write, not even that they have stopped.
    return [...(this.typists.get(id) ?? [])].filter((user) => !c || mayType(c, user));
  }

  private typed(id: ConversationId, user: UserId, active: boolean): void {
    if (!active) return this.stopped(id, user);
    const set = this.typists.get(id) ?? new Set();
    this.typists.set(id, set.add(user));
    this.changed("list", `typing ${id}`);
  }

  private stopped(id: ConversationId, user: UserId): void {
    if (this.typists.get(id)?.delete(user)) this.changed("list", `typing ${id}`);
  }

  tell(n: News): void {
    this.putAway(n.id);
    this.news.push(n);
    this.changed("news");
  }

  /** Warns if the browser's storage has failed, so that the client runs in memory. */
  warnOfMemory(): void {
    if (!globalThis.isSecureContext || this.client.durable) return;
    const link = Reflect.get(this.client, Symbol.for("parley.link")) as { full?: boolean } | undefined; // private to the SDK
    const text = link?.full
      ? t("Browser storage is full, so unsent messages can’t be saved. Free up some space, then reload the page.")
      : t("This browser doesn’t let the page store data. Unsent messages and encryption keys are lost when you close or reload it.");
    this.tell({ id: "no-storage", tone: "danger", text });
  }

  putAway(id: string): void {
    const i = this.news.findIndex((n) => n.id === id);
    if (i >= 0) this.news.splice(i, 1);
    this.changed("news");
  }

  /** begun is the text that the user began in a conversation and has not sent. */
  begun(id: ConversationId): string {
    return this.texts.text(id);
  }

  /** `typed` is set for the user's own changes. Without it, an empty text means that the text was sent. */
  begin(id: ConversationId, text: string, typed = false): void {
    this.texts.set(id, text, typed);
    if (!text) this.setRemovedLink(id, "");
    this.changed(`text ${id}`);
  }

  /** answers is the message that the user is answering in a conversation. */
  answers(id: ConversationId): Message | undefined {
    return this.writing.get(id)?.answers;
  }

  answer(id: ConversationId, message: Message | undefined): void {
    this.begunOf(id).answers = message;
    this.changed(id);
  }

  /** editing is the message that the user is editing in a conversation. */
  editing(id: ConversationId): Message | null {
    return this.writing.get(id)?.editing ?? null;
  }

  /** `resumed` continues with the text of `keptEdit`. */
  edit(id: ConversationId, message: Message | null, resumed = false): void {
    this.begunOf(id).editing = message;
    if (!resumed) {
      this.begunOf(id).edited = undefined;
      tabKept.remove(this.begunKey(`${id}/edit`));
    }
    this.changed(id);
    this.draw(); // now, so that the next key goes to the right input
  }

  /** Keeps the text of an edit while the user is in another chat, and across a reload. */
  keepEdit(input: string, seq: number, text: string): void {
    tabKept.set(this.begunKey(`${input}/edit`), (this.begunOf(input).edited = `${seq} ${text}`));
  }

  /** Returns what `keepEdit` has kept. */
  keptEdit(input: string): { seq: number; text: string } | undefined {
    const edited = this.writing.get(input)?.edited ?? tabKept.get(this.begunKey(`${input}/edit`));
    const [, seq, text = ""] = /^(\d+) (.*)/s.exec(edited ?? "") ?? [];
    return seq ? { seq: Number(seq), text } : undefined;
  }

  /** Reports whether the replies from a thread's input are also shown in the timeline. */
  alsoToChat(input: string): boolean {
    return !!this.writing.get(input)?.alsoToChat;
  }

  setAlsoToChat(input: string, on: boolean): void {
    this.begunOf(input).alsoToChat = on;
    this.changed(input);
    this.draw(); // now, or a controlled checkbox would spring back for a frame
  }

  /** Returns the URL whose preview the user has removed from an input, or "". It is kept for as long as the input's text. */
  removedLink(input: string): string {
    return this.writing.get(input)?.removedLink ?? kept.get(this.begunKey(`${input}/link`)) ?? "";
  }

  setRemovedLink(input: string, url: string): void {
    this.begunOf(input).removedLink = url;
    if (url) kept.set(this.begunKey(`${input}/link`), url);
    else kept.remove(this.begunKey(`${input}/link`));
  }

  /** Returns the options that place an input's next message: its thread, and the message that it quotes. */
  placement(id: ConversationId, thread: number | undefined): Pick<SendOptions, "replyTo" | "thread" | "threadOnly"> {
    const input = inputKey(id, thread);
    const quoted = this.answers(input);
    return { ...(quoted && { replyTo: quoted.seq }), ...(thread ? { thread, threadOnly: !this.alsoToChat(input) } : {}) };
  }

  /** Asks the view of a conversation to open a thread. An app can render that view apart from the list, and later. */
  requestThread(thread: ThreadTarget): void {
    this.requestedThread = thread;
    this.changed("thread");
  }

  /** leave sends a text. Until it is safe in the outbox it is kept as one that was
   * begun, in case the page goes before that. */
  async leave(id: ConversationId, text: string, extras: SendOptions, late?: Promise<SendOptions>): Promise<void> {
    const input = inputKey(id, extras.thread);
    this.changed(`text ${input}`);
    try {
      await this.texts.leave(input, text, () => this.uploads.send(id, [], text, extras, late));
    } finally {
      if (!this.begun(input)) this.setRemovedLink(input, "");
    }
  }

  private begunOf(id: ConversationId): Begun {
    let w = this.writing.get(id);
    if (!w) this.writing.set(id, (w = {}));
    return w;
  }

  /** forget takes away what was begun, when the user logs out. */
  forget(): void {
    const own = this.begunKey("");
    this.unfinished.end();
    for (const store of [kept, tabKept]) {
      for (const key of store.keys()) {
        if (key.startsWith(own) && /^.{32}(\/\d+)?(\/link|\/edit|\/unsent|~\d)?$/.test(key.slice(own.length))) store.remove(key);
      }
    }
  }

  private begunKey(id: ConversationId): string {
    return `begun.${this.client.user}.${id}`;
  }
}

const peopleMax = 2_000;
const roomDrawsEvery = 200; // milliseconds
const watchedMax = 8; // the SDK's limit
const erasedName = () => t("Deleted user");

const troubles = (): Record<string, News> => ({
  store_full: {
    id: "store_full",
    tone: "danger",
    text: t("Browser storage is full. Your message was not sent. Free up some space and try again."),
  },
  keys: { id: "unavailable", tone: "danger", text: t("Encrypted conversations are paused, because the browser can’t store their keys.") },
  unavailable: {
    id: "unavailable",
    tone: "danger",
    text: t("Encryption couldn’t start, so encrypted conversations are paused. Check your connection and reload the page."),
  },
  store_broken: { id: "store_broken", tone: "calm", text: t("Browser storage was cleared. Reloading your conversations from the server.") },
});

/** The value is null while a provider opens its client, and undefined without a provider. */
export const LiveContext = createContext<Live | null | undefined>(undefined);

/** useLive is the client, and draws the component again when a topic changes. */
export function useLive(...topics: string[]): Live {
  const live = useContext(LiveContext)!;
  useLanguage();
  const [, set] = useState(0);
  const version = live?.version;
  useEffect(() => {
    if (!live) return;
    if (topics.length > 0 && live.version !== version) set((n) => n + 1); // changed between the render and this effect
    const ends = topics.map((t) => live.subscribe(t, () => set((n) => n + 1)));
    return () => ends.forEach((end) => end());
  }, [live, topics.join("\n")]);
  return live;
}

/** useProvided is `useLive` for the public hooks, which also run before the client is open. */
export function useProvided(...topics: string[]): Live | null {
  const live = useLive(...topics) as Live | null | undefined;
  if (live === undefined) throw new Error("Parley's hooks and components must be rendered inside a <ParleyProvider>.");
  return live;
}
