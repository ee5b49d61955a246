import { useEffect, useState } from "preact/hooks";
import { useApi } from "./api.ts";
import { findPeople, foundMax } from "./people.ts";
import { Result } from "./Result.tsx";
import type { Profile } from "./types.ts";
import { UserLink } from "./UserLink.tsx";

/** The users with a name or an ID. Those who share a name also show their IDs. */
export function FoundUsers({ text }: { text: string }) {
  const api = useApi();
  const [result, setResult] = useState<{ data?: Profile[]; error?: Error }>({});
  function reload() {
    findPeople(api, text).then(
      (data) => setResult({ data }),
      (error: Error) => setResult({ error }),
    );
  }
  useEffect(reload, [api, text]);
  return (
    <Result of={{ ...result, reload }}>
      {(people) => (
        <>
          {people.length === 0 && <p class="card empty">No user has that name or ID.</p>}
          <ul class="card rows" aria-label="Found users">
            {people.map(({ user, name }) => (
              <li key={user}>
                <UserLink user={user} />
                {people.some((other) => other.name === name && other.user !== user) && <code class="soft">{user}</code>}
              </li>
            ))}
          </ul>
          {people.length >= foundMax && <p class="soft">These are the best matches. Type more of the name to see others.</p>}
        </>
      )}
    </Result>
  );
}
