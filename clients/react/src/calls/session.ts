import type { ConversationId, Failure } from "@parleychat/client";
import { callsOf, type CallAccess, type Calls, type CurrentCall, type EndedCall } from "@parleychat/client/calls";
import { t } from "../base/i18n.ts";
import { useLive, type Live } from "../state/live.ts";
import { explain, toast } from "../ui/Toasts.tsx";
import { Capture } from "./capture.ts";
import type { MediaRoom } from "./livekit-room.ts";
import { lastCall, setCancelled, setLastCall, type LastCall } from "./remembered.ts";
import { playArrival } from "./use-tone.ts";

/** A call that ends after its media has been down for this many milliseconds has failed, whichever side gave up first. */
const outageMin = 8_000;
/** How long a failed connection waits for the news that the call has ended or moved, which also closes its room. */
const endWait = 1_500;
/** A call that ends after the user has been alone for this many milliseconds has ended for that reason. */
const aloneMin = 10_000;
/** How long after a move the earlier participants arrive without a tone, in milliseconds. */
const regroupTime = 5_000;

const loadMedia = () => import("./livekit-room.ts");

const mediaText = () => t("Sound and video couldn’t connect. A firewall may be blocking them, or the call server is down.");

const refusalText = (e: Failure): string =>
  explain(e, {
    unsupported: e.message.replace(/^unsupported: /, ""), // a development server says how to install LiveKit
    bad_request: e.message.replace(/^bad_request: /, ""), // it names a gateway that is too old
    unavailable: t("The call server can’t be reached. You can still send messages."),
    slow_mode: e.message.includes("too many")
      ? t("You have called too often. Try again later.")
      : t("Slow mode is on. Try again in a moment."),
    too_late: t("This call has ended."),
    encrypted: t("This device doesn’t have the key for this call."),
  });

/** CallSession joins the SDK's call to the devices and to LiveKit. Its topic is "calls", and "media" for changes within a call. */
export class CallSession {
  readonly calls: Calls;
  readonly capture = new Capture(() => {
    this.room?.publish();
    this.remember();
    this.live.changed("media");
  });
  room: MediaRoom | undefined;
  minimized = false;
  /** Why the last call failed, until the user dismisses it. */
  failure = "";
  /** When this tab saw the answer, as `Date.now()` counts. */
  answeredAt: number | undefined;
  /** The call that this tab was in before a reload. It may have ended since. */
  interrupted: LastCall | undefined;
  private current: CurrentCall | undefined;
  private downSince: number | undefined;
  /** The connection to LiveKit has failed, and has not come back. */
  private broken = false;
  private aloneSince: number | undefined;
  /** The devices whose presence the user knows of. */
  private known = new Set<string>();
  /** Those that were in the call before it moved, and have not arrived again. */
  private expected = new Set<string>();
  private movedAt = 0;

  constructor(private readonly live: Live) {
    this.calls = callsOf(live.client);
    const last = lastCall(live.client.user);
    if (last && !last.left) this.interrupted = last;
  }

  /** Follows the SDK's calls until the returned function is called, which also hangs up. */
  run(): () => void {
    const unsubscribe = this.calls.subscribe(() => this.follow());
    const page = new AbortController();
    addEventListener("pagehide", () => this.leavePage(), { signal: page.signal });
    addEventListener("pageshow", (e) => void (e.persisted && this.calls.rejoin()), { signal: page.signal });
    this.follow();
    return () => {
      page.abort();
      void this.calls.leave();
      this.capture.closeAll();
      unsubscribe();
    };
  }

  /** Calls a conversation. Nobody is rung unless the microphone works. */
  async start(id: ConversationId, video: boolean): Promise<void> {
    if (this.current) return this.setMinimized(false);
    const opened = await this.capture.open("microphone");
    if (this.current) return; // the user has answered a call meanwhile
    if (opened) return this.calls.start(id, { video }).catch(() => this.releaseIfIdle());
    const problem = this.capture.problems.get("microphone");
    if (problem) this.fail(problem);
  }

  /** Answers or joins a call. Without a microphone, the user can still listen. */
  join(id: ConversationId, camera: boolean): void {
    if (this.current?.conversation === id) return this.setMinimized(false);
    if (this.current) return void this.switchTo(id, camera);
    this.calls.join(id).catch(() => undefined); // the state has the cause
    if (this.current && camera) void this.capture.open("camera");
  }

  /** Leaves the current or the interrupted call on purpose, so that a reload does not offer it. */
  hangUp(locally = false): void {
    const { user } = this.live.client;
    if (this.current?.access && !this.current.answered && !locally) setCancelled(this.current);
    void this.calls.leave({ locally });
    const last = lastCall(user);
    if (last) setLastCall(user, { ...last, left: true });
    this.interrupted = undefined;
    this.live.changed("calls");
  }

  setMinimized(minimized: boolean): void {
    this.minimized = minimized;
    this.live.changed("calls");
  }

  dismissFailure(): void {
    this.failure = "";
    this.live.changed("calls");
  }

  /** The current call goes on until the other is joined, and must not get the camera meanwhile. */
  private async switchTo(id: ConversationId, camera: boolean): Promise<void> {
    try {
      await this.calls.join(id);
      if (camera && this.current?.conversation === id) void this.capture.open("camera");
    } catch (e) {
      this.failure = refusalText(e as Failure);
      this.live.changed("calls");
    }
  }

  /** A call that was answered waits for a reload. */
  private leavePage(): void {
    if (this.current && !this.current.answered) this.hangUp();
    this.room?.close();
  }

  private mediaChanged(): void {
    const { room } = this;
    if (room?.connected) {
      this.downSince = undefined;
      this.broken = false;
      this.capture.revive();
      this.announce(room);
    } else {
      this.downSince ??= performance.now();
      this.broken ||= !!room?.reconnecting;
    }
    this.live.changed("media");
  }

  /** Plays a tone whenever another device starts to hear the user. */
  private announce(room: MediaRoom): void {
    const [others, now] = [room.others(), performance.now()];
    if (now > this.movedAt + regroupTime) this.expected.clear();
    const arrived = others.filter((p) => !this.known.has(p.identity) && !this.expected.delete(p.identity));
    this.known = new Set(others.map((p) => p.identity));
    if (arrived.length > 0) playArrival();
    if (this.minimized) for (const { user } of arrived) toast(t("{name} joined the call", { name: this.live.person(user).name }));
    this.aloneSince = others.some((p) => p.user !== this.live.client.user) ? undefined : (this.aloneSince ?? now);
  }

  private remember(): void {
    const { current, capture, answeredAt } = this;
    if (!current?.access) return;
    const { conversation, seq } = current;
    setLastCall(this.live.client.user, { conversation, seq, answeredAt, muted: capture.muted, camera: capture.wants("camera") });
  }

  private releaseIfIdle(): void {
    if (!this.current) this.capture.closeAll();
  }

  private fail(text: string): void {
    void this.calls.leave();
    this.failure = text;
    this.live.changed("calls");
  }

  private follow(): void {
    const { current, ended, incoming } = this.calls.state;
    const before = this.current;
    this.current = current;
    if (current?.access !== before?.access) {
      this.room?.close();
      this.room = undefined;
      if (current?.access) void this.connect(current.access);
    }
    if (current && !before) this.begin(current);
    if (before && !current) this.end(ended);
    if (current?.answered) this.answeredAt ??= Date.now();
    this.remember();
    if (incoming.length > 0) loadMedia().catch(() => undefined); // so that an answer need not wait for it
    this.live.changed("calls");
  }

  /** `video` is set at this point only if the user has started a video call. */
  private begin({ conversation, video }: CurrentCall): void {
    const { client } = this.live;
    const last = lastCall(client.user);
    if (last?.conversation === conversation && last.seq === client.conversation(conversation)?.call) {
      this.answeredAt = last.answeredAt;
      if (last.muted) this.capture.setMuted(true);
    }
    this.interrupted = undefined;
    this.minimized = false;
    this.failure = "";
    if (!this.capture.wants("microphone")) void this.capture.open("microphone");
    if (video) void this.capture.open("camera");
  }

  private end(ended: EndedCall | undefined): void {
    const outage = performance.now() - (this.downSince ?? Infinity);
    this.capture.closeAll();
    const alone = performance.now() - (this.aloneSince ?? Infinity);
    const failed = outage > outageMin || (this.broken && outage > endWait);
    this.answeredAt = this.downSince = this.aloneSince = undefined;
    this.broken = false;
    this.known.clear();
    if (!ended) return;
    const c = this.live.client.conversation(ended.conversation);
    if (!c || c.left || c.blocked || ended.error?.code === "not_member") toast(t("Call ended"));
    else if (failed && ended.error?.code === "too_late") this.failure = mediaText();
    else if (ended.error) this.failure = refusalText(ended.error);
    else if (failed) this.failure = mediaText();
    else if (ended.status === "declined") toast(t("Call declined"));
    else if (ended.status === "ended" && alone > aloneMin) toast(t("The call ended because nobody else was in it"));
    else toast(ended.status === "missed" ? t("No answer") : t("Call ended"));
  }

  private async connect(access: CallAccess): Promise<void> {
    const wanted = () => this.current?.access === access;
    const media = await loadMedia().catch(() => undefined);
    if (!wanted()) return;
    if (!media) return this.fail(t("This screen couldn’t be loaded. Check your connection and reload the page."));
    if (access.key && !media.canEncrypt()) return this.fail(t("This browser can’t encrypt calls. Update it, or use another."));
    [this.expected, this.known, this.movedAt] = [this.known, new Set(), performance.now()];
    try {
      this.room = new media.MediaRoom(access, this.capture, {
        changed: () => this.mediaChanged(),
        lost: (replaced) => (replaced ? this.hangUp(true) : void this.calls.rejoin()),
        unpublishable: (source) => {
          this.capture.close(source);
          this.capture.problems.set(source, mediaText());
        },
      });
      await this.room.connect();
    } catch {
      setTimeout(() => wanted() && this.fail(mediaText()), endWait);
    }
  }
}

const sessions = new WeakMap<Live, CallSession>();

/** Returns the client's session, and renders again when its calls or one of the topics change. */
export function useSession(...topics: string[]): CallSession {
  const live = useLive("calls", ...topics);
  if (!sessions.has(live)) sessions.set(live, new CallSession(live));
  return sessions.get(live)!;
}
