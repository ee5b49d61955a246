import { useProfile } from "./people.ts";

/** A user's display name, or their ID if they have none. */
export function Name({ user }: { user: string }) {
  const profile = useProfile(user);
  if (!user) return <>an erased user</>;
  return profile ? <bdi>{profile.name || user}</bdi> : <span class="loading">…</span>;
}
