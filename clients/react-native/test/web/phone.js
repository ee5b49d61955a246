// Stands in, in a browser, for the package's host and for the native modules of the manual's first app.
import { Client } from "@parleychat/client";
import { encryption } from "@parleychat/client/encryption";

export { View as SafeAreaView } from "react-native";

// src/client.ts, paths.ts, open-file.ts and photo-files.ts: the browser's client, on which a file's path is its URL.
export async function openClient({ url, token }) {
  const client = await Client.open({ url, token, encryption: encryption() });
  const sendFiles = client.sendFiles.bind(client);
  const withBlob = async (picked) => ({ ...picked, file: await blobOf(picked.file.path) });
  client.sendFiles = async (id, files, options) => sendFiles(id, await Promise.all(files.map(withBlob)), options);
  client.download = async (id, media) => ({ path: await client.url(id, media) });
  globalThis.client = client;
  return client;
}
export const urlOf = (path) => path;
export const [nameOf, keepPhoto, removeCopy] = [urlOf, urlOf, urlOf];
export const isCopy = () => false;
export const readPicked = async (url) => new Uint8Array(await (await blobOf(url)).arrayBuffer());
export const [eraseClient, repairClient, openFile] = [];

const blobOf = async (url) => (await fetch(url)).blob();

// expo-image-picker and expo-image-manipulator
export const launchImageLibraryAsync = async () => {
  const uri = globalThis.picked ?? "/lake.jpg";
  const { width, height } = await createImageBitmap(await blobOf(uri));
  return { assets: [{ uri, width, height }] };
};
export const SaveFormat = { JPEG: "jpeg", PNG: "png" };

export const ImageManipulator = {
  manipulate: (source) => ({
    resize(size) {
      this.size = size;
    },
    release() {},
    async renderAsync() {
      const bitmap = source.canvas ?? (await createImageBitmap(await blobOf(source)));
      const { width, height } = this.size ?? bitmap;
      const canvas = Object.assign(document.createElement("canvas"), { width, height });
      canvas.getContext("2d").drawImage(bitmap, 0, 0, width, height);
      async function saveAsync({ format, compress }) {
        const uri = canvas.toDataURL(`image/${format}`, compress);
        return { uri, width, height, base64: uri.split(",")[1] };
      }
      return { canvas, width, height, saveAsync, release() {} };
    },
  }),
};
