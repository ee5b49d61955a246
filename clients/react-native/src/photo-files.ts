// The files that preparing a photo makes. Expo leaves them in the app's cache, where logging out would not find them.
import { Paths } from "expo-file-system";
import { files } from "./files.ts";
import { nameOf, pathOf, urlOf } from "./paths.ts";

/** All accounts share it, because a photo is prepared without a client. The outbox has its own copy of a queued one. */
const directory = (): string => `${pathOf(Paths.cache.uri)}/parley/photos`;

/** Moves a prepared photo to where `erasePhotos` finds it, and returns its new URL. */
export async function keepPhoto(url: string): Promise<string> {
  const path = `${directory()}/${nameOf(pathOf(url))}`;
  await files.rename(pathOf(url), path);
  return urlOf(path);
}

export const isCopy = (url: string): boolean => /^file:.*\/(ImagePicker|ImageManipulator)\/[^/]+$/.test(url);

/** Deletes a file if it is one of the picker's or the manipulator's copies, and so never an original. */
export async function removeCopy(url: string): Promise<void> {
  if (isCopy(url)) await files.remove(pathOf(url));
}

/** Returns a picked file's bytes, or undefined if it has more than `max`. */
export async function readPicked(pathOrUrl: string, max: number): Promise<Uint8Array | undefined> {
  const path = pathOrUrl.startsWith("/") ? pathOrUrl : pathOf(pathOrUrl);
  return (await files.size!(path)) > max ? undefined : files.read(path);
}

export const erasePhotos = (): Promise<void> => files.remove(directory());
