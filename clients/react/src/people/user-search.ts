import { useEffect, useMemo, useState } from "react";
import type { Client, Failure } from "@parleychat/client";
import type { Live, Person } from "../state/live.ts";
import { acquainted, matching } from "./people.ts";
import { useMemberSearch } from "./use-member-search.ts";

const debounce = 250; // milliseconds

/** Clients whose server has user search turned off. */
const unsupported = new WeakSet<Client>();

/** searchUsers returns the other users with this display name, or none if the search fails. */
export async function searchUsers(client: Client, text: string): Promise<Person[]> {
  if (unsupported.has(client)) return [];
  try {
    const found = await client.searchUsers(text);
    return found.filter((p) => p.user !== client.user && !p.service).map((p) => ({ ...p, name: p.name || p.user }));
  } catch (e) {
    if ((e as Failure).code === "unsupported") unsupported.add(client);
    return [];
  }
}

interface People {
  /** The one whose ID is the text, then those the user knows, then the server's results. */
  found: Person[];
  /** The text may be the ID of a user who is not listed. */
  other: boolean;
  /** The server found someone, so the text is more likely a name than an ID. */
  byName: boolean;
}

/** usePeople returns the people who match what the user is typing. */
export function usePeople(live: Live, text: string): People {
  const known = useMemo(() => acquainted(live), [live, live.client.conversations()]);
  const [results, setResults] = useState({ text: "", people: [] as Person[] });
  useEffect(() => {
    if (!text) return;
    let stale = false;
    const timer = setTimeout(async () => {
      const people = await searchUsers(live.client, text);
      if (!stale) setResults({ text, people });
    }, debounce);
    return () => {
      stale = true;
      clearTimeout(timer);
    };
  }, [live, text]);

  const members = useMemberSearch(text).found.map(({ profile }) => ({ ...profile, name: profile.name || profile.user }));
  const remote = [...members, ...(results.text === text ? results.people : [])];
  const found = [...new Map([...matching(known, text), ...remote].map((p) => [p.user, p])).values()].sort(
    (a, b) => Number(b.user === text) - Number(a.user === text),
  );
  return { found, other: text !== "" && text !== live.client.user && found[0]?.user !== text, byName: remote.length > 0 };
}
