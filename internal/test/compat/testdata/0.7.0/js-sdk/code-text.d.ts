export interface CodeKind {
    readonly name: string;
    readonly prefix: string;
    readonly start: RegExp;
    readonly digits: number;
    readonly marker: string;
}
export declare const linkKind: CodeKind;
export declare const recoveryKind: CodeKind;
export declare const plain: (text: string) => string;
export declare const bodyLength: (kind: CodeKind) => number;
export declare function layoutOf(kind: CodeKind): string;
export declare function fill(layout: string, body: string): string;
export declare const groupsOf: (kind: CodeKind, body: string) => string[];
export declare function bodiesIn(kind: CodeKind, text: string): string[];
export declare function groupCode(code: string): string[];
