import type { ConversationId, Failure, UserId } from "./api.js";
export type CallStatus = "ringing" | "active" | "missed" | "declined" | "ended" | "moved";
export interface CallSummary {
    readonly status: CallStatus;
    readonly video: boolean;
    readonly users: readonly UserId[];
    readonly joined: boolean;
    readonly declined: boolean;
    readonly duration?: number;
    readonly follows?: number;
}
export interface IncomingCall {
    readonly conversation: ConversationId;
    readonly seq: number;
    readonly from: UserId;
    readonly video: boolean;
}
export interface CallAccess {
    readonly url: string;
    readonly token: string;
    readonly key?: string;
}
export interface CurrentCall {
    readonly conversation: ConversationId;
    readonly seq: number;
    readonly video: boolean;
    readonly answered: boolean;
    readonly access?: CallAccess;
    readonly busy?: boolean;
}
export interface EndedCall {
    readonly conversation: ConversationId;
    readonly status: CallStatus;
    readonly error?: Failure;
}
export interface CallState {
    readonly incoming: readonly IncomingCall[];
    readonly current?: CurrentCall;
    readonly ended?: EndedCall;
}
export interface Calls {
    readonly state: CallState;
    readonly subscribe: (listener: () => void) => () => void;
    start(id: ConversationId, options?: {
        readonly video?: boolean;
    }): Promise<void>;
    join(id: ConversationId): Promise<void>;
    decline(id: ConversationId): Promise<void>;
    leave(options?: {
        readonly locally?: boolean;
    }): Promise<void>;
    rejoin(): Promise<void>;
}
