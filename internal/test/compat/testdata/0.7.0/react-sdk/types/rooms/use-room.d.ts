import { type RoomVisitState } from "@parleychat/client";
export interface RoomState extends RoomVisitState {
    readonly join: () => void;
}
export declare function useRoom(externalId: string | null | undefined): RoomState;
