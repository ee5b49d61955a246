import type { MentionFinder } from "./mentions.js";
import { type Inline } from "./tree.js";
export declare function splitAtBlocks(text: string): string[];
export declare function styled(text: string, mentionAt?: MentionFinder): Inline[];
export declare function plainText(text: string): string;
