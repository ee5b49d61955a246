export interface Attachment {
    name: string;
    type: string;
    content: Uint8Array | ArrayBuffer | Blob;
    width?: number;
    height?: number;
    duration?: number;
}
export declare function describe({ name, type, width, height, duration }: Attachment, size: number, caption?: string): {
    kind: "audio" | "document" | "image" | "video";
    data: string;
};
export declare function sha256(file: Blob): Promise<string>;
