import type { Message } from "@parleychat/client";
export interface ComposerState {
    readonly text: string;
    setText(text: string): void;
    readonly canSend: boolean;
    send(): Promise<boolean>;
    readonly error: string;
    readonly replyTo: Message | null;
    setReplyTo(message: Message | null): void;
    readonly editing: Message | null;
    setEditing(message: Message | null): void;
}
export declare function useComposer(conversation: string | null | undefined): ComposerState;
