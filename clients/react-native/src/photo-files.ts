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

/** Deletes a file if it is one of the picker's or the manipulator's copies, and so never an original. */
export async function removeCopy(url: string): Promise<void> {
  if (/^file:.*\/(ImagePicker|ImageManipulator)\/[^/]+$/.test(url)) await files.remove(pathOf(url));
}

export const erasePhotos = (): Promise<void> => files.remove(directory());
