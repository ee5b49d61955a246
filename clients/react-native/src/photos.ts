// "@parleychat/react-native/photos": on expo-image-picker and expo-image-manipulator, which other apps need not install.
import { reducedSide } from "@parleychat/react/internal";
import { ImageManipulator, SaveFormat, type ImageRef, type SaveOptions } from "expo-image-manipulator";
import { launchImageLibraryAsync, type ImagePickerAsset } from "expo-image-picker";
import { isCopy, keepPhoto, removeCopy } from "./photo-files.ts";
import { filesMax, type PickedFile } from "./picked-file.ts";

export type { PickedFile };

const thumbnailSide = 48;

/** Lets the user choose up to 10 photos from their library, and prepares each. It returns none if they cancel. */
export async function pickPhotos(): Promise<PickedFile[]> {
  const { assets } = await launchImageLibraryAsync({ mediaTypes: "images", allowsMultipleSelection: true, selectionLimit: filesMax });
  const photos = [];
  try {
    for (const asset of assets ?? []) photos.push(await withOriginal(asset)); // one bitmap in memory at a time
  } finally {
    for (const { uri } of assets ?? []) await removeCopy(uri);
  }
  return photos;
}

/** Keeps the picker's copy of a photo that loses pixels. A GIF or a WebP image goes as it is, because it can move or be transparent. */
async function withOriginal({ uri, width, height }: ImagePickerAsset): Promise<PickedFile> {
  const prepared = await preparePhoto(uri);
  const format = /\.(\w+)$/.exec(uri)?.[1]?.toLowerCase().replace("jpg", "jpeg");
  const asItIs = format === "gif" || format === "webp";
  if (!format || (!asItIs && width * height <= prepared.width! * prepared.height!)) return prepared;
  const path = isCopy(uri) ? await keepPhoto(uri) : uri;
  const original = { ...prepared, file: { path }, name: `photo.${format}`, type: `image/${format}`, width, height };
  return asItIs ? original : { ...prepared, original };
}

/**
 * Encodes an image again, and adds a thumbnail. That removes the camera's metadata, such as the
 * location, and converts HEIC, which most browsers cannot show. A PNG stays one, and keeps its size. All others become JPEG,
 * with at most 2,048 pixels a side unless they are long. Logging out deletes the new file.
 */
export async function preparePhoto(uri: string): Promise<PickedFile> {
  const format = /\.png$/i.test(uri) ? SaveFormat.PNG : SaveFormat.JPEG;
  const original = await render(uri);
  try {
    const side = format === SaveFormat.PNG ? Infinity : reducedSide(original);
    const { uri: saved, width, height } = await saveScaled(original, side, { format, compress: 0.85 });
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
