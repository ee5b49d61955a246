import type { MatchRange } from "./search-api.js";
export declare function fold(text: string, sources?: [
    number,
    number
][]): string;
export declare function partsOf(query: string): string[];
export declare function rangesOf(parts: readonly string[], text: string): MatchRange[];
export declare function matchRanges(query: string, text: string): MatchRange[];
export declare function attachedText(data: Uint8Array, captionForm?: (caption: string) => string): string;
