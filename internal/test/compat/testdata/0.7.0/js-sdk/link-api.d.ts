export interface LinkDetails {
    readonly title?: string;
    readonly description?: string;
    readonly image?: string;
}
export interface LinkPreview {
    readonly url: string;
    readonly host: string;
    readonly title: string;
    readonly description: string;
    readonly image?: string;
}
export type LinkFetcher = (url: string, signal?: AbortSignal) => Promise<LinkDetails | undefined>;
export interface LinkPreviewOptions {
    readonly evenIfEncrypted?: boolean;
    readonly signal?: AbortSignal;
}
