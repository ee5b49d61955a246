import { type Block, type TextOptions } from "./tree.js";
export interface MarkdownOptions extends TextOptions {
    readonly streaming?: boolean;
}
export declare function parseMarkdown(text: string, options?: MarkdownOptions): Block[];
export declare function plainMarkdown(text: string): string;
