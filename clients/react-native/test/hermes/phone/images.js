// Stands in for expo-image-picker and expo-image-manipulator. Like them, it writes each result to a directory in the cache.
import { FileSystem } from "./file-system.js";
import { callSync, newId } from "./loop.js";
import { localPath } from "./state.js";

function save(name) {
  const directory = FileSystem.cacheDirectory + name;
  const uri = `${directory}/${newId()}.jpg`;
  if (!callSync("kind", localPath(directory)).directory) callSync("mkdir", localPath(directory));
  callSync("write", localPath(uri), "photo");
  return { uri, width: 4, height: 3 };
}

const image = { width: 4, height: 3, saveAsync: async () => save("ImageManipulator"), release() {} };

export const launchImageLibraryAsync = async () => ({ assets: [save("ImagePicker"), save("ImagePicker")] });
export const SaveFormat = { JPEG: "jpeg", PNG: "png" };
export const ImageManipulator = { manipulate: () => ({ resize() {}, release() {}, renderAsync: async () => image }) };

// The viewer's gestures are tested in a browser.
export const ReactNativeZoomableView = "View";
