import type { FileDetails } from "@parleychat/client";
export interface PickedFile extends FileDetails {
    readonly file: {
        readonly path: string;
    };
}
export declare const filesMax = 10;
