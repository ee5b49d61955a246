export type Inline = string | {
    readonly type: "strong" | "em" | "s";
    readonly children: readonly Inline[];
} | {
    readonly type: "code";
    readonly text: string;
} | {
    readonly type: "mention";
    readonly user: string;
    readonly text: string;
} | Link;
export interface Link {
    readonly type: "link";
    readonly href: string;
    readonly children: readonly Inline[];
    readonly host?: string;
}
export type Alignment = "left" | "center" | "right" | undefined;
export type Block = {
    readonly type: "paragraph";
    readonly children: readonly Inline[];
} | {
    readonly type: "heading";
    readonly level: number;
    readonly children: readonly Inline[];
} | {
    readonly type: "pre";
    readonly text: string;
    readonly language: string;
} | {
    readonly type: "quote";
    readonly blocks: readonly Block[];
} | {
    readonly type: "list";
    readonly start?: number;
    readonly items: readonly (readonly Block[])[];
} | {
    readonly type: "table";
    readonly align: readonly Alignment[];
    readonly rows: readonly (readonly (readonly Inline[])[])[];
} | {
    readonly type: "rule";
};
export interface Mentionable {
    readonly user: string;
    readonly name: string;
}
export interface TextOptions {
    readonly people?: readonly Mentionable[];
}
export declare function textOf(inlines: readonly Inline[]): string;
export declare function joined(inlines: readonly Inline[]): Inline[];
