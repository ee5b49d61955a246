import type { FileDetails } from "@parleychat/client";
export interface PickedFile extends FileDetails {
    readonly file: {
        readonly path: string;
    };
    readonly original?: PickedFile;
}
export declare const filesMax = 10;
