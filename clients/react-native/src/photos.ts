// "@parleychat/react-native/photos": on expo-image-picker and expo-image-manipulator, which other apps need not install.
import { ImageManipulator, SaveFormat, type ImageRef, type SaveOptions } from "expo-image-manipulator";
import { launchImageLibraryAsync } from "expo-image-picker";
import { keepPhoto, removeCopy } from "./photo-files.ts";
import { filesMax, type PickedFile } from "./picked-file.ts";

export type { PickedFile };

const sideMax = 2048; // pixels, as in the messenger
const thumbnailSide = 48;

/** Lets the user choose up to 10 photos from their library, and prepares each. It returns none if they cancel. */
export async function pickPhotos(): Promise<PickedFile[]> {
  const { assets } = await launchImageLibraryAsync({ mediaTypes: "images", allowsMultipleSelection: true, selectionLimit: filesMax });
  const photos = [];
  try {
    for (const { uri } of assets ?? []) photos.push(await preparePhoto(uri)); // one bitmap in memory at a time
  } finally {
    for (const { uri } of assets ?? []) await removeCopy(uri);
  }
  return photos;
}

/**
 * Encodes an image again, with at most 2,048 pixels a side, and adds a thumbnail. That removes the camera's metadata, such as the
 * location, and converts HEIC, which most browsers cannot show. A PNG stays one, and all others become JPEG.
 * Logging out deletes the new file.
 */
export async function preparePhoto(uri: string): Promise<PickedFile> {
  const format = /\.png$/i.test(uri) ? SaveFormat.PNG : SaveFormat.JPEG;
  const original = await render(uri);
  try {
    const { uri: saved, width, height } = await saveScaled(original, sideMax, { format, compress: 0.85 });
    const path = await keepPhoto(saved);
    const thumbnail = await saveScaled(original, thumbnailSide, { format: SaveFormat.JPEG, compress: 0.5, base64: true });
    await removeCopy(thumbnail.uri);
    return { file: { path }, name: `photo.${format}`, type: `image/${format}`, width, height, thumbnail: thumbnail.base64 };
  } finally {
    original.release();
  }
}

async function saveScaled(original: ImageRef, side: number, options: SaveOptions) {
  const scale = Math.min(1, side / Math.max(original.width, original.height));
  const scaled = (length: number) => Math.max(1, Math.round(length * scale));
  const image = await render(original, { width: scaled(original.width), height: scaled(original.height) });
  return image.saveAsync(options).finally(() => image.release());
}

function render(source: string | ImageRef, size?: { width: number; height: number }): Promise<ImageRef> {
  const context = ImageManipulator.manipulate(source);
  if (size) context.resize(size);
  return context.renderAsync().finally(() => context.release());
}
