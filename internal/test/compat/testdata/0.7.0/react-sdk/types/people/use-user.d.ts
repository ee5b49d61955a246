import type { UserId } from "@parleychat/client";
export interface User {
    readonly user: UserId;
    readonly name: string;
    readonly picture: string;
}
export declare function useUser(user: UserId): User;
