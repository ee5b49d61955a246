import { useEffect, useState } from "preact/hooks";
import { ApiError, query, useApi, type Api } from "./api.ts";
import type { Profile, Profiles as ProfileList } from "./types.ts";

/** So many IDs fit into a request's headers beside a token, even if they are long. */
const usersTogether = 10;
const keptFor = 60_000;

/** Loads the profiles that a screen names, in batches. */
class Profiles {
  readonly #known = new Map<string, Promise<Profile>>();
  readonly #waiting: { user: string; done: (profile: Profile) => void }[] = [];
  #clearedAt = Date.now();

  constructor(readonly api: Api) {}

  get(user: string): Promise<Profile> {
    if (Date.now() - this.#clearedAt > keptFor) {
      this.#known.clear();
      this.#clearedAt = Date.now();
    }
    let profile = this.#known.get(user);
    if (!profile) {
      profile = new Promise((done) => {
        if (this.#waiting.push({ user, done }) === 1) setTimeout(() => void this.#load());
      });
      this.#known.set(user, profile);
    }
    return profile;
  }

  async #load(): Promise<void> {
    while (this.#waiting.length > 0) {
      const batch = this.#waiting.splice(0, usersTogether);
      const users = batch.map(({ user }) => user);
      let profiles: Profile[] = [];
      try {
        profiles = (await this.api.get<ProfileList>(`/profiles${query({ user: users })}`)).profiles;
      } catch (e) {
        const lacksScope = e instanceof ApiError && e.code === "not_allowed";
        if (!lacksScope) users.forEach((user) => this.#known.delete(user)); // the next screen tries again
      }
      batch.forEach(({ user, done }, i) => done(profiles[i] ?? { user }));
    }
  }
}

const ofApi = new WeakMap<Api, Profiles>();

/** Returns a user's profile, or undefined while it loads. One that cannot be loaded has only the ID. */
export function useProfile(user: string): Profile | undefined {
  const api = useApi();
  const [profile, setProfile] = useState<Profile>();
  useEffect(() => {
    if (!user) return;
    const profiles = ofApi.get(api) ?? new Profiles(api);
    ofApi.set(api, profiles);
    let stopped = false;
    void profiles.get(user).then((loaded) => stopped || setProfile(loaded));
    return () => {
      stopped = true;
    };
  }, [api, user]);
  return profile?.user === user ? profile : undefined;
}

/** The most users that a search by name returns. */
export const foundMax = 50;

/** Finds the user with an ID, followed by those whose name contains the text. */
export async function findPeople(api: Api, text: string): Promise<Profile[]> {
  const q = [...text.trim()].slice(0, 100).join("");
  const [exact, { profiles }] = await Promise.all([
    api.get<Profile>(`/users/${encodeURIComponent(text)}`).catch(() => undefined),
    api.get<ProfileList>(`/search/users${query({ q, limit: foundMax })}`),
  ]);
  return exact ? [exact, ...profiles.filter(({ user }) => user !== exact.user)] : profiles;
}
