import type { Card } from "./api.js";
import type { LinkDetails, LinkPreview } from "./link-api.js";
export declare function hostOf(url: unknown): string | undefined;
export declare function limitedDetails({ title, description, image }: LinkDetails | Card): Omit<LinkPreview, "url" | "host">;
export declare function hasLink(text: string, url: string): boolean;
export declare function linkPreviewOf(card: Card | undefined, text: string): LinkPreview | undefined;
