import { useEffect, useRef, useState } from "react";
import type { Client, FoundMember } from "@parleychat/client";
import { useLive } from "../state/live.ts";

const debounce = 250; // milliseconds
const queryMax = 100; // characters, as in a name
/** If the server does not search, the device fetches the members of this many groups at first, and for each `more`. */
const groupsMax = 50;
const foundMax = 50; // of searchMembers

export interface MemberSearch {
  /** The server's results. Members that the device has fetched are in their conversations. */
  readonly found: readonly FoundMember[];
  /** The server has returned every match. */
  readonly complete: boolean;
  readonly loading: boolean;
  /** Set if the device lacks the members of some groups. It fetches more of them. */
  readonly more: (() => void) | undefined;
}

const unlisted = (client: Client) => client.conversations().filter((c) => c.kind === "group" && !c.left && !c.members);

/**
 * Finds people in the user's groups by name. The text can be a word of an encrypted chat, so it goes to the server only if the
 * device lacks the members of an unencrypted group, and never with `deviceOnly`.
 */
export function useMemberSearch(text: string, deviceOnly = false): MemberSearch {
  const { client } = useLive("connection");
  const [rounds, setRounds] = useState(1);
  const [result, setResult] = useState<{ key: string; rounds: number; found: readonly FoundMember[] | undefined }>();
  const searching = text !== "" && [...text].length <= queryMax && !["offline", "stopped"].includes(client.connection.status);
  const key = searching ? `${deviceOnly} ${text}` : "";
  const fetched = useRef(0);
  const running = useRef(Promise.resolve()); // one search at a time, so that typing cannot fill the server's queue
  useEffect(() => {
    if (!key) return;
    let stale = false;
    async function search() {
      const asks = !stale && !deviceOnly && unlisted(client).some((c) => !c.encrypted);
      const found = asks ? await client.searchMembers(text).catch(() => undefined) : undefined;
      for (const group of found && rounds === 1 ? [] : unlisted(client)) {
        if (stale || fetched.current >= rounds * groupsMax) break;
        fetched.current++;
        await client.members(group.id).catch(() => undefined);
      }
      if (!stale) setResult({ key, rounds, found });
    }
    const timer = setTimeout(() => (running.current = running.current.then(search)), debounce);
    return () => {
      stale = true;
      clearTimeout(timer);
    };
  }, [client, key, rounds]);

  const current = result?.key === key ? result : undefined;
  const done = current?.rounds === rounds;
  return {
    found: current?.found ?? [],
    complete: !!current?.found && current.found.length < foundMax,
    loading: searching && !done,
    more: done && unlisted(client).length > 0 ? () => setRounds(rounds + 1) : undefined,
  };
}
