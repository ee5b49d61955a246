export declare function removePosition(bytes: Uint8Array): boolean;
export declare const startsPicture: (file: Uint8Array, box: number) => boolean;
export declare function clearVideoTags(part: Uint8Array): boolean;
export declare function clearPhotoTags(photo: Uint8Array): boolean;
