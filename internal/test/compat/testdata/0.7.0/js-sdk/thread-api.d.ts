import type { Message, UserId } from "./api.js";
export interface ThreadSummary {
    readonly count: number;
    readonly last: number;
    readonly authors: readonly UserId[];
    readonly following: boolean;
    readonly lastAt?: Date;
}
export interface UnreadThread {
    readonly root: number;
    readonly first: number;
    readonly last: number;
    readonly count: number;
    readonly mentions?: number;
}
export interface ThreadPage {
    readonly roots: readonly Message[];
    readonly next?: string;
}
export interface MarkOptions {
    readonly timelineOnly?: boolean;
}
