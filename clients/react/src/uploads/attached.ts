import type { Attachment, Kind, Message } from "@parleychat/client";

export type AttachedFile = Omit<Attachment, "media">;

/** fileKinds are the messages that show files. */
export const fileKinds: ReadonlySet<Kind> = new Set<Kind>(["image", "video", "audio", "document"]);

/** attachedOf returns a message's files and the text below them. A text message can have files too. */
export function attachedOf({ text, caption, attachments = [] }: Pick<Message, "text" | "caption" | "attachments">) {
  return { caption: caption ?? text ?? "", files: attachments };
}

/** thumbnailOf is a file's thumbnail as the address of an image, or nothing. */
export const thumbnailOf = (f: AttachedFile | undefined): string =>
  f?.thumbnail ? `data:image/${f.thumbnail.startsWith("UklGR") ? "webp" : "jpeg"};base64,${f.thumbnail}` : "";
