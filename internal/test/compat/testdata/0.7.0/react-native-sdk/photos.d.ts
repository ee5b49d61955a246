import { type PickedFile } from "./picked-file.ts";
export type { PickedFile };
export declare function pickPhotos(): Promise<PickedFile[]>;
export declare function preparePhoto(uri: string): Promise<PickedFile>;
