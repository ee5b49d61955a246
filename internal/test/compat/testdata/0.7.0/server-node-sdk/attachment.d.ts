export interface Attachment {
    name: string;
    type: string;
    content: Uint8Array | ArrayBuffer | Blob;
    width?: number;
    height?: number;
    duration?: number;
}
export interface StreamedAttachment extends Omit<Attachment, "content"> {
    content: AsyncIterable<Uint8Array> | ReadableStream<Uint8Array>;
}
export declare function load(source: Attachment | StreamedAttachment | File): Promise<Attachment & {
    content: Blob;
}>;
export declare function describe({ name, type, width, height, duration }: Attachment, size: number, caption?: string): {
    kind: "audio" | "document" | "image" | "video";
    data: string;
};
export declare function sha256(file: Blob): Promise<string>;
