import { claimsPicture, mayHidePosition, positionWarning } from "@parleychat/react/internal";
import { nameOf } from "../paths.ts";
import { readPicked } from "../photo-files.ts";
import type { PickedFile } from "../picked-file.ts";

/** `sendFiles` removes the position from files of these types, unless they are sent as documents. */
const cleanedTypes = /^(image\/|video\/(mp4|quicktime|3gp|webm|x-m4v|x-matroska))/i;
/** A larger file is not searched for a GPS track, so its sender is warned. */
const checkedMax = 64 << 20;

/** Returns what to tell the sender of a picture or a video that may keep its position, or "". */
export async function warningFor({ file: { path }, name = nameOf(path), type = "", kind }: PickedFile): Promise<string> {
  if (!claimsPicture(name, type)) return "";
  const cleaned = kind !== "document" && (type ? cleanedTypes.test(type) : /\.(jpe?g|png|webp|avif|heic|mp4|mov)$/i.test(name));
  const bytes = cleaned && (await readPicked(path, checkedMax).catch(() => undefined));
  return bytes && !mayHidePosition(bytes) ? "" : positionWarning(name);
}
