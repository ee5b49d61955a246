import type { Presence, UserId } from "@parleychat/client";
export declare function usePresence(user: UserId | null | undefined): Presence | undefined;
export declare function usePresencePolling(users: UserId[]): void;
