import type { Audience, Message, Presence, Profile } from "../api.js";
import { invalidResponse } from "../errors.js";
import type { Span } from "../store.js";
import { audienceNumber, presenceView, profileView } from "../views.js";
import type { Asker } from "./ask.js";
import { chunks } from "./chunks.js";
import type { Core } from "./core.js";

/** How many users one request names. */
const usersMax = 200;

/** The calls for presence, typing and profiles. */
export function peopleCalls(core: Pick<Core, "live" | "marks" | "names" | "pulls" | "session" | "store" | "typing">, asker: Asker) {
  /** Answers from the device. Profiles that are missing or old, or all with `refresh`, are fetched and follow as events. */
  function knownProfiles(users: readonly string[], refresh = false): Promise<Profile[]> {
    const { live, names } = core;
    for (const user of users) if (refresh || !live.profile(user)) names.want(user, true);
    return names.known(users);
  }

  return {
    knownProfiles,

    async presence(users: readonly string[]): Promise<Presence[]> {
      const all: Presence[] = [];
      for (const part of chunks(users, usersMax)) {
        const m = await asker.ask({ presence: { users: part } }, true);
        all.push(...(m.presences?.presences ?? []).map(presenceView));
      }
      return all;
    },

    watch(tab: string, ids: readonly string[]): void {
      core.live.watch(tab, ids);
    },

    show(timeline: string, id: string, spans: readonly Span[]): void {
      core.live.show(timeline, id, spans);
      if (spans.length === 0) core.marks.hurry(id);
      else core.pulls.hurry(id);
    },

    typing(id: string, active: boolean): void {
      core.typing.set(id, active);
    },

    async profiles(users: readonly string[]): Promise<Profile[]> {
      const { live } = core;
      const found = new Map<string, Profile>();
      for (const user of users) {
        const p = live.profile(user);
        if (p) found.set(user, p);
      }
      if (!core.session && core.store.sideRecords && found.size < users.length) {
        const stored = await core.names.known(users);
        if (stored.length > 0 && (await asker.unreachable())) return knownProfiles(users);
      }
      for (const part of chunks(
        users.filter((u) => !found.has(u)),
        usersMax,
      )) {
        const m = await asker.ask({ profiles: { users: part } }, true);
        for (const p of live.profiled(m.profiles ?? { profiles: [] })) found.set(p.user, p);
      }
      return users.flatMap((u) => found.get(u) ?? []);
    },

    checkSenders(id: string, messages: readonly Pick<Message, "from" | "seq">[]): Promise<void> {
      return asker.inTurn("senders " + id, () => core.names.checkSenders(id, messages));
    },

    /** The results are not cached: they lack the user's own privacy settings. */
    async searchUsers(query: string, limit: number): Promise<Profile[]> {
      const m = await asker.ask({ searchUsers: { query, limit } }, true);
      return (m.profiles?.profiles ?? []).map((p) => profileView(p, false));
    },

    async setProfile(change: { name?: string; picture?: string; lastSeenTo?: Audience; hideReads?: boolean }): Promise<Profile> {
      const { name, picture, lastSeenTo, hideReads } = change;
      const m = await asker.ask({ setProfile: { name, picture, hideReads, lastSeenTo: lastSeenTo && audienceNumber(lastSeenTo) } }, true);
      const own = core.live.profiled(m.profiles ?? { profiles: [] })[0];
      if (own === undefined) throw invalidResponse();
      return own;
    },
  };
}
