import type { Profile } from "../api.js";
import { profileView } from "../views.js";
import { fromHex, sameBytes, textOf, toHex, utf8 } from "../wire/bytes.js";
import { CONVERSATION_DIRECT } from "../wire/schema.js";
import { Asker } from "./ask.js";

const PREFIX = "profile/";
/** How many profiles are stored, and how many one request names. */
const profilesMax = 2_000;
const requestMax = 200;

const keyOf = (user: string): string => PREFIX + toHex(utf8(user));
const encode = ({ user, name, picture, service }: Profile): Uint8Array => utf8(JSON.stringify({ user, name, picture, service }));

/** Keeps users' names and pictures for use without a connection. It is a cache, so a failure of the store is not reported. */
export class Names extends Asker {
  #loading: Promise<Map<string, Profile>> | undefined;
  /** The users to fetch, and whether to do so even if they are stored. */
  readonly #wanted = new Map<string, boolean>();
  #fetching = false;

  /** The stored profiles, the one fetched longest ago first. */
  #stored(): Promise<Map<string, Profile>> {
    return (this.#loading ??= this.#load().catch(() => new Map<string, Profile>()));
  }

  async #load(): Promise<Map<string, Profile>> {
    this.core.usable();
    const values = (await this.core.store.sideRecords?.values(PREFIX)) ?? [];
    return new Map(values.map((value) => JSON.parse(textOf(value)) as Profile).map((profile) => [profile.user, profile]));
  }

  /** Returns the profiles that the device has, however old. */
  async known(users: readonly string[]): Promise<Profile[]> {
    const stored = await this.#stored();
    return users.flatMap((user) => this.core.live.profile(user) ?? stored.get(user) ?? this.#member(user) ?? []);
  }

  #member(user: string): Profile | undefined {
    for (const v of this.core.conversations.values()) {
      const m = v.member(user);
      if (m?.name) return { user, name: m.name, picture: m.picture, ...(m.service && { service: true }) };
    }
    return undefined;
  }

  /** Stores profiles from the server, and deletes those of erased users. */
  async update(profiles: readonly Profile[], erased: readonly string[] = []): Promise<void> {
    const stored = await this.#stored();
    const changes = new Map<string, Uint8Array | undefined>();
    for (const profile of profiles) {
      const old = stored.get(profile.user);
      if (!old || !sameBytes(encode(old), encode(profile))) changes.set(keyOf(profile.user), encode(profile));
      stored.delete(profile.user);
      stored.set(profile.user, profile);
    }
    const oldest = [...stored.keys()].slice(0, -profilesMax);
    for (const user of [...erased, ...oldest]) {
      if (stored.delete(user)) changes.set(keyOf(user), undefined);
    }
    if (changes.size > 0 && !this.core.stopped) await this.core.store.sideRecords?.write(changes).catch(() => {});
  }

  /** Has the stored profiles fetched again that differ from a list of members. */
  async compare(members: readonly Pick<Profile, "user" | "name" | "picture">[]): Promise<void> {
    const stored = await this.#stored();
    for (const { user, name, picture } of members) {
      const old = stored.get(user);
      if (old && (old.name !== name || old.picture !== picture)) this.want(user, true);
    }
  }

  /**
   * Finds out whether the senders of some messages were erased. The server reports that only to direct peers, and an erased user's
   * profile looks like an empty one. But they are no member any longer, and the server's copy of their message has no sender.
   */
  async checkSenders(id: string, messages: readonly { readonly from: string; readonly seq: number }[]): Promise<void> {
    const { core } = this;
    const v = core.conversations.get(id);
    if (v?.room) messages = messages.filter(({ from }) => !core.live.wasCarried(from));
    if (!v || messages.length === 0 || !core.session || v.r.kind === CONVERSATION_DIRECT) return;
    if (!v.r.left && (!v.r.membersKnown || v.membersStale)) await core.calls.members(id).catch(() => {});
    for (const { from, seq } of messages) {
      if (!v.r.left && v.member(from)?.role) continue;
      const { page } = await this.ask({ history: { conversation: fromHex(id), from: seq, to: seq } }, true);
      const current = page?.items[0]?.message;
      if (current?.from !== "") continue;
      const [stored] = await core.messages(id, seq, seq, 1);
      if (stored?.from !== from || stored.at !== current.at) continue;
      core.erasures.add(from, stored.at);
      await core.committed();
    }
  }

  /** Has a profile fetched once the client is online: if it is not stored, or with `refresh` in any case and with a `profile` event. */
  want(user: string, refresh: boolean): void {
    if (!user || this.#wanted.get(user) || this.#wanted.size >= profilesMax) return;
    this.#wanted.set(user, refresh);
    void this.fetch();
  }

  async fetch(): Promise<void> {
    if (this.#fetching) return;
    this.#fetching = true;
    try {
      while (this.#wanted.size > 0 && this.core.connection.status === "online") await this.#fetchSome();
    } catch {
      // They stay wanted until the next message or sync.
    } finally {
      this.#fetching = false;
    }
  }

  async #fetchSome(): Promise<void> {
    const { live } = this.core;
    const stored = await this.#stored();
    for (const [user, refresh] of this.#wanted) {
      if (!refresh && stored.has(user)) this.#wanted.delete(user);
    }
    const users = [...this.#wanted.keys()].slice(0, requestMax);
    if (users.length === 0) return;
    const refreshed = new Set(users.filter((user) => this.#wanted.get(user)));
    const found = (await this.ask({ profiles: { users } }, true)).profiles?.profiles ?? [];
    live.profiled({ profiles: found.filter(({ user }) => refreshed.has(user)) });
    // The others are only stored. If they counted as recent, the app's first request could get an outdated name.
    const ahead = found.filter(({ user }) => !refreshed.has(user));
    void this.update(ahead.map((profile) => profileView(profile, profile.user === this.core.meta.user)));
    for (const user of users) {
      if (refreshed.has(user) || !this.#wanted.get(user)) this.#wanted.delete(user);
      if (!found.some((profile) => profile.user === user) && stored.has(user)) live.erased(user);
    }
  }
}
