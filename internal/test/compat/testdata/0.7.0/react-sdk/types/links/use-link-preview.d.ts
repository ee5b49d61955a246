import { type Card, type Conversation, type LinkPreview } from "@parleychat/client";
export interface ComposerLink {
    readonly status: "offered" | "loading" | "ready" | "unavailable";
    readonly preview: LinkPreview | undefined;
    accept(): void;
    remove(): void;
}
export declare function useLinkPreview(conversation: Conversation | undefined, input: string, text: string): {
    link?: ComposerLink;
    takeCard?: () => Promise<Card | undefined>;
};
