import { useFeatures } from "../state/features.ts";
import type { Person } from "../state/live.ts";

/** UserIdLine shows a user's ID below their name, if the app asks for IDs. */
export function UserIdLine({ person: { user, name } }: { person: Pick<Person, "user" | "name"> }) {
  const offers = useFeatures();
  return offers("userIds") && user && name !== user ? (
    <small className="one-line" dir="auto">
      {user}
    </small>
  ) : null;
}
