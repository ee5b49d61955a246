export declare const unspaced: RegExp;
export declare const preceding: (text: string, index: number) => string;
export declare const withoutBidiControls: (text: string) => string;
export declare const isBlank: (text: string) => boolean;
export declare function lengthAt(pattern: RegExp, text: string, index: number): number;
