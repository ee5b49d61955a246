import type { Inline, Mentionable } from "./tree.js";
export type MentionFinder = (text: string, at: number) => Extract<Inline, {
    type: "mention";
}> | undefined;
export declare function mentionFinder(people?: readonly Mentionable[]): MentionFinder;
export declare function withMentions(text: string, mentionAt: MentionFinder): Inline[];
