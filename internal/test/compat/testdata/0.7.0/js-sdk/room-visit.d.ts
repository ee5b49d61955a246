import type { ConversationId, Failure } from "./api.js";
import type { Client } from "./client.js";
export interface RoomVisitState {
    readonly id?: ConversationId;
    readonly error?: Failure;
}
export interface RoomVisit {
    close(): Promise<void>;
}
export declare function visitRoom(client: Client, externalId: string, changed: (state: RoomVisitState) => void): RoomVisit;
