import type { AnyEvent, Presence, Profile } from "../api.js";
import * as ranges from "../ranges.js";
import { crowdSize } from "../room.js";
import type { Span } from "../store.js";
import { isRetry, presenceView, profileView } from "../views.js";
import { fromHex, toHex } from "../wire/bytes.js";
import * as wire from "../wire/schema.js";
import { backoff, now } from "./clock.js";
import type { Core } from "./core.js";
import type { Session } from "./session.js";

/** How many conversations may be watched. */
const watchMax = 8;
/** For how many timelines the messages are kept. A tab can end without closing its own. */
const timelinesMax = 64;
/** How long another user's typing indicator lasts. */
const typingLasts = 6_000;
/** How many profiles are kept, and for how long. */
const profilesMax = 2_000;
const profileLasts = 5 * 60_000;
/** How many typing users are followed at once. */
const typistsMax = 1_000;

/** What is of this moment, and kept nowhere: presence, typing, profiles. */
export class Live {
  /** What each tab watches, the latest last. */
  readonly #watching = new Map<string, readonly string[]>();
  #watched = "";
  readonly #timelines = new Map<string, { readonly id: string; readonly spans: readonly Span[] }>();
  readonly #typists = new Map<string, { readonly timer: ReturnType<typeof setTimeout>; readonly stop: () => void }>();
  readonly #profiles = new Map<string, { readonly profile: Profile; readonly at: number; readonly carried: boolean }>();

  readonly #core: Core;

  constructor(core: Core) {
    this.#core = core;
  }

  close(): void {
    for (const t of this.#typists.values()) clearTimeout(t.timer);
    this.#typists.clear();
  }

  #emit(...events: AnyEvent[]): void {
    if (events.length > 0) this.#core.emit({ events });
  }

  // Watching

  attached(): void {
    this.#watched = "";
    this.#core.typing.clear();
  }

  /** Replaces what a tab watches. */
  watch(tab: string, ids: readonly string[]): void {
    this.#watching.delete(tab);
    if (ids.length > 0) this.#watching.set(tab, ids.slice(0, watchMax));
    if (this.#core.session) this.sendWatch(this.#core.session);
  }

  /** Names what is watched, where that is not what the server knows. It refuses all for
   * one that the user does not belong to, so in a new session it waits for the sync. */
  sendWatch(s: Session): void {
    const mine = (id: string) => {
      const v = this.#core.conversations.get(id);
      const inCrowd = v?.room && v.r.role === wire.ROLE_MEMBER && v.r.size > crowdSize;
      return !v?.r.left && !inCrowd;
    };
    const ids = [...new Set([...this.#watching.values()].reverse().flat())].filter(mine).slice(0, watchMax);
    const key = ids.join();
    if (key === this.#watched || !s.open) return;
    this.#watched = key;
    s.ask({ watch: { conversations: ids.map(fromHex) } }, (m) => {
      if (m?.presences !== undefined) this.presences(m.presences);
      if (m && !m.error) this.#core.replies.watched();
      if (!m?.error || !isRetry(m.error.code) || this.#watched !== key) return;
      setTimeout(() => this.watchAgain(s), Math.max(backoff(1), m.error.retryAfterMs));
    });
  }

  /** Replaces the ranges that a timeline shows. The device keeps those messages, because it hears of changes only to those that it holds. */
  show(timeline: string, id: string, spans: readonly Span[]): void {
    this.#timelines.delete(timeline);
    if (spans.length > 0) this.#timelines.set(timeline, { id, spans });
    if (this.#timelines.size > timelinesMax) this.#timelines.delete(this.#timelines.keys().next().value!);
  }

  onScreen(id: string): Span[] {
    const spans = [...this.#timelines.values()].flatMap((timeline) => (timeline.id === id ? timeline.spans : []));
    return spans.reduce<Span[]>((all, span) => ranges.add(all, ...span), []);
  }

  watches(id: string): boolean {
    return this.#watched.includes(id);
  }

  /** Names anew what is watched; what the server knows of it is over. */
  watchAgain(s: Session): void {
    if (this.#core.session !== s) return;
    this.#watched = "";
    if (s.synced) this.sendWatch(s);
  }

  presences(w: wire.Presences): Presence[] {
    const all = w.presences.map(presenceView);
    this.#emit(...all.map((presence) => ({ type: "presence", presence }) as const));
    return all;
  }

  // Typing

  typed(w: wire.Typing): void {
    const id = toHex(w.conversation);
    if (w.user === this.#core.meta.user) return;
    const key = id + w.user;
    const was = this.#typists.get(key);
    if (!w.active) {
      was?.stop();
      return;
    }
    if (!was && this.#typists.size >= typistsMax) return;
    clearTimeout(was?.timer);
    const stop = () => {
      clearTimeout(this.#typists.get(key)?.timer);
      this.#typists.delete(key);
      this.#emit({ type: "typing", id, user: w.user, active: false });
    };
    this.#typists.set(key, { timer: setTimeout(stop, typingLasts), stop });
    if (!was) this.#emit({ type: "typing", id, user: w.user, active: true });
  }

  /** A message came: its sender does not write any more. */
  wrote(id: string, user: string): void {
    this.#typists.get(id + user)?.stop();
  }

  // Profiles

  /** The profile of a user, if it is known and not old. */
  profile(user: string): Profile | undefined {
    const p = this.#profiles.get(user);
    return p && now() < p.at + profileLasts ? p.profile : undefined;
  }

  #keep(profile: Profile, carried: boolean): void {
    this.#profiles.delete(profile.user);
    this.#profiles.set(profile.user, { profile, at: now(), carried });
    if (this.#profiles.size > profilesMax) this.#profiles.delete(this.#profiles.keys().next().value!);
  }

  /** Keeps a name that came with a room's message. It is not stored, so that strangers do not displace the user's contacts. */
  carried(user: string, name: string, picture: string): void {
    if (!user || user === this.#core.meta.user) return;
    const old = this.#profiles.get(user)?.profile;
    const profile = { ...old, user, name, picture };
    this.#keep(profile, true);
    if (old && (old.name !== name || old.picture !== picture)) this.#emit({ type: "profile", profile });
  }

  /** Whether a room's message has recently named the user, which shows that they were not erased. */
  wasCarried(user: string): boolean {
    return !!this.profile(user) && this.#profiles.get(user)!.carried;
  }

  /** Drops the profile of an erased user, and has the app drop it. */
  erased(user: string): void {
    this.#profiles.delete(user);
    void this.#core.names.update([], [user]);
    this.#core.note({ type: "profile", profile: { user, name: "", picture: "" } });
  }

  /** Takes over profiles, and shows them wherever their users are members. */
  profiled(w: wire.Profiles): Profile[] {
    const all = w.profiles.map((p) => profileView(p, p.user === this.#core.meta.user));
    void this.#core.names.update(all);
    for (const profile of all) {
      this.#keep(profile, false);
      for (const v of this.#core.conversations.values()) {
        const m = v.member(profile.user);
        if (!m?.role || m.name === profile.name && m.picture === profile.picture && !m.service === !profile.service) continue;
        v.raise({ ...m, name: profile.name, picture: profile.picture, service: !!profile.service });
        v.tick();
        this.#core.put(v);
      }
    }
    this.#emit(...all.map((profile) => ({ type: "profile", profile }) as const));
    return all;
  }
}
