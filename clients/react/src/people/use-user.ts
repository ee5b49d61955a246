import type { UserId } from "@parleychat/client";
import { useProvided } from "../state/live.ts";

/** How a user is shown. */
export interface User {
  readonly user: UserId;
  /** The display name, or the user's ID while there is none. */
  readonly name: string;
  /** A reference for `client.pictureUrl`, or "". */
  readonly picture: string;
}

/** Returns a user's name and picture, and fetches them if needed. */
export function useUser(user: UserId): User {
  return useProvided("people")?.person(user) ?? { user, name: user, picture: "" };
}
