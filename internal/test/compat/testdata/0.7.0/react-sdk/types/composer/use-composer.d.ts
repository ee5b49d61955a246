import { type Message } from "@parleychat/client";
import { type ComposerLink } from "../links/use-link-preview.ts";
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
    readonly link?: ComposerLink | undefined;
}
export interface UseComposerOptions {
    readonly thread?: number | undefined;
    readonly linkPreviews?: boolean | undefined;
}
export declare function useComposer(conversation: string | null | undefined, options?: UseComposerOptions): ComposerState;
