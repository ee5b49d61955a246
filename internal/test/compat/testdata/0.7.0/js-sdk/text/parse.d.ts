import { type MentionFinder } from "./mentions.js";
import type { Block, Inline, Mentionable, TextOptions } from "./tree.js";
export declare function parseText(text: string, { people }?: TextOptions): Block[];
export declare function mentionedUsers(text: string, people: readonly Mentionable[]): string[];
export declare function annotated(inlines: readonly Inline[], mentionAt: MentionFinder): Inline[];
