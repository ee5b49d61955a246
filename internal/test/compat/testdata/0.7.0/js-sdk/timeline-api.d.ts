import type { Draft, Message, Tick, Withheld } from "./api.js";
import type { Attachment } from "./attachment-api.js";
export interface TimelineOptions {
    readonly around?: number | undefined;
    readonly pageSize?: number;
    readonly rowsMax?: number;
    readonly thread?: number | undefined;
    readonly collapseThreads?: boolean | undefined;
    readonly hold?: (() => boolean) | undefined;
}
export interface TimelineRow {
    readonly key: string;
    readonly own: boolean;
    readonly senderName: string;
    readonly senderPicture: string;
    readonly text: string;
    readonly attachments: readonly Attachment[];
    readonly message?: Message;
    readonly draft?: Draft;
    readonly withheld?: Withheld;
    readonly tick?: Tick;
    readonly repliedTo?: Message;
}
export interface TimelineState {
    readonly rows: readonly TimelineRow[];
    readonly from: number;
    readonly to: number;
    readonly hasOlder: boolean;
    readonly hasNewer: boolean;
    readonly loading: boolean;
    readonly partial: boolean;
}
export interface Timeline {
    readonly state: TimelineState;
    subscribe(listener: () => void): () => void;
    loadOlder(): Promise<void>;
    loadNewer(): Promise<void>;
    jumpTo(seq?: number): Promise<void>;
    message(seq: number): Message | null | undefined;
    close(): void;
}
