import type { SendOptions, UserId } from "./api.js";
export interface PollSettings {
    readonly maxChoices?: number;
    readonly anonymous?: boolean;
    readonly closes?: Date;
}
export interface SendPollOptions extends PollSettings, Omit<SendOptions, "card" | "media" | "markdown" | "forwarded"> {
}
export interface PollOption {
    readonly text: string;
    readonly count: number;
    readonly mine: boolean;
    readonly users: readonly UserId[];
}
export interface Poll {
    readonly question: string;
    readonly options: readonly PollOption[];
    readonly maxChoices: number;
    readonly anonymous: boolean;
    readonly voters: number;
    readonly closed: boolean;
    readonly closes?: Date;
    readonly incomplete?: boolean;
}
export interface VoterPage {
    readonly users: readonly UserId[];
    readonly next?: string;
}
