export interface Features {
    attachments?: boolean | undefined;
    deleting?: boolean | undefined;
    details?: boolean | undefined;
    editing?: boolean | undefined;
    emojiPicker?: boolean | undefined;
    forwarding?: boolean | undefined;
    linkPreviews?: boolean | undefined;
    listFilters?: boolean | undefined;
    newConversations?: boolean | undefined;
    pins?: boolean | undefined;
    polls?: boolean | undefined;
    profile?: boolean | undefined;
    reactions?: boolean | undefined;
    replies?: boolean | undefined;
    reporting?: boolean | undefined;
    search?: boolean | undefined;
    sound?: boolean | undefined;
    threads?: boolean | undefined;
    userIds?: boolean | undefined;
    voiceMessages?: boolean | undefined;
}
export type Offers = (feature: keyof Features) => boolean;
export declare const FeaturesContext: import("react").Context<Features | undefined>;
export declare function useFeatures(): Offers;
