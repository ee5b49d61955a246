import { useEffect } from "react";
import type { Presence, UserId } from "@parleychat/client";
import { useProvided } from "../state/live.ts";

/**
 * Returns whether a user is online, or undefined while that is unknown. It changes at once for
 * the members of an open conversation, and within a minute for other users.
 */
export function usePresence(user: UserId | null | undefined): Presence | undefined {
  const live = useProvided("presence", "connection");
  usePresencePolling(user ? [user] : []);
  return user && live?.client.connection.status === "online" ? live.presence(user) : undefined;
}

/** Asks for the users' presence every minute. The server sends events only for the members of open conversations. */
export function usePresencePolling(users: UserId[]): void {
  const live = useProvided("connection");
  const online = live?.client.connection.status === "online";
  useEffect(() => {
    if (users.length === 0 || !online) return;
    const ask = () => {
      if (!globalThis.document?.hidden) void live.askPresences(users);
    };
    const soon = setTimeout(ask, 80); // not while a list scrolls by
    const again = setInterval(ask, 60_000);
    return () => {
      clearTimeout(soon);
      clearInterval(again);
    };
  }, [live, users.join("\n"), online]);
}
