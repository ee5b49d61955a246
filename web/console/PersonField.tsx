import { useEffect, useState } from "preact/hooks";
import { useApi } from "./api.ts";
import { Avatar } from "./Avatar.tsx";
import { Name } from "./Name.tsx";
import { findPeople, useProfile } from "./people.ts";
import type { Profile } from "./types.ts";

const typingPause = 300;
const suggestionsMax = 6;

/** A filter that finds a person by name, and submits their ID. Text that is not picked from the suggestions is taken as an ID. */
export function PersonField({ label, name, initial }: { label: string; name: string; initial: string }) {
  const api = useApi();
  const profile = useProfile(initial);
  const [typed, setTyped] = useState<string>();
  const [found, setFound] = useState<Profile[]>([]);
  useEffect(() => {
    setFound([]);
    if (!typed?.trim()) return;
    let stopped = false;
    const timer = setTimeout(() => {
      findPeople(api, typed).then(
        (people) => stopped || setFound(people.slice(0, suggestionsMax)),
        () => undefined, // an ID still works
      );
    }, typingPause);
    return () => {
      stopped = true;
      clearTimeout(timer);
    };
  }, [api, typed]);

  // Each suggestion submits the form with its own value, and Enter in the field clicks the first.
  return (
    <div class="person-field">
      <label>
        {label}
        <input
          value={typed ?? (profile?.name || profile?.user || "")}
          placeholder="Name or ID"
          autocomplete="off"
          autocapitalize="off"
          onInput={(e) => setTyped(e.currentTarget.value)}
          onKeyDown={(e) => e.key === "Escape" && setFound([])}
        />
      </label>
      <input type="hidden" name={name} value={typed ?? initial} />
      {found.length > 0 && (
        <div class="card suggestions" role="group" aria-label="Suggestions">
          {found.map(({ user }) => (
            <button key={user} class="person" name={name} value={user} title={user}>
              <Avatar user={user} />
              <Name user={user} />
            </button>
          ))}
        </div>
      )}
    </div>
  );
}
