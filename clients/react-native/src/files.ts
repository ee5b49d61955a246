// Files and their transfer, on expo-file-system and expo-crypto. Digests and encryption hold the whole file in memory.
import type { HostFiles } from "@parleychat/client/host";
import { aesDecryptAsync, aesEncryptAsync, AESEncryptionKey, AESSealedData, CryptoDigestAlgorithm, digest } from "expo-crypto";
import { Directory, File, FileMode } from "expo-file-system";
import { fetch } from "expo/fetch";
import { parentOf, urlOf } from "./paths.ts";

const nonce = new Uint8Array(12); // each key encrypts one file
const tagSize = 16;

export const sha256 = async (bytes: Uint8Array): Promise<Uint8Array> =>
  new Uint8Array(await digest(CryptoDigestAlgorithm.SHA256, bytes as Uint8Array<ArrayBuffer>));

export const files: HostFiles = {
  makeDirectory: (path) => coded(() => makeDirectory(path)),

  remove: (path) =>
    coded(() => {
      for (const entry of [new File(urlOf(path)), new Directory(urlOf(path))]) if (entry.exists) entry.delete();
    }),

  rename: (from, to) => coded(() => existing(from).move(new File(urlOf(to)), { overwrite: true })),

  read: (path) => coded(() => existing(path).bytes()),

  write: (path, bytes) => coded(() => created(path).write(bytes)),

  async digest(path) {
    const bytes = await files.read(path);
    return { size: bytes.length, sha256: await sha256(bytes) };
  },

  async encrypt(from, to, key) {
    const sealed = await aesEncryptAsync(await files.read(from), await AESEncryptionKey.import(key), { nonce: { bytes: nonce } });
    await files.write(to, await sealed.ciphertext({ includeTag: true }));
  },

  async decrypt(from, to, key) {
    const bytes = await files.read(from);
    if (bytes.length < tagSize) return false;
    const sealed = AESSealedData.fromParts(nonce, bytes, tagSize);
    const plain = await aesDecryptAsync(sealed, await AESEncryptionKey.import(key)).catch((error: unknown) => {
      // No error code names a wrong tag, and Android reports a lack of memory in the same way.
      if (/OutOfMemory|Failed to allocate/.test(String(error))) throw error;
    });
    if (!plain) return false;
    await files.write(to, plain.subarray(0, bytes.length - tagSize)); // Android returns the cipher's whole output buffer
    return true;
  },

  async upload(url, path, type, { progress, signal }) {
    const { status } = await existing(path).upload(url, {
      httpMethod: "PUT",
      headers: { "Content-Type": type },
      sessionType: "foreground", // a background session of iOS would wait for a network instead of failing
      onProgress: ({ bytesSent, totalBytes }) => progress(bytesSent, totalBytes),
      signal,
    });
    return status;
  },

  // File.downloadFileAsync reports neither the status nor the type.
  download: (url, path, { progress, signal }) =>
    coded(async () => {
      const { status, headers, body } = await fetch(url, { signal, credentials: "omit", headers: { "Cache-Control": "no-store" } });
      const size = Number(headers.get("Content-Length")) || 0;
      const reader = body?.getReader();
      try {
        if (status === 200) await save(reader, created(path), (received) => progress(received, size));
      } finally {
        reader?.cancel().catch(() => undefined);
      }
      return { status, type: headers.get("Content-Type") ?? "" };
    }),
};

async function save(
  reader: ReadableStreamDefaultReader<Uint8Array> | undefined,
  file: File,
  progress: (received: number) => void,
): Promise<void> {
  const handle = file.open(FileMode.WriteOnly);
  try {
    let received = 0;
    for (let part = await reader?.read(); part && !part.done; part = await reader?.read()) {
      handle.writeBytes(part.value);
      progress((received += part.value.length));
    }
  } finally {
    handle.close();
  }
}

function makeDirectory(path: string): void {
  const directory = new Directory(urlOf(path));
  if (!directory.exists) directory.create({ intermediates: true });
}

function existing(path: string): File {
  const file = new File(urlOf(path));
  if (!file.exists) throw Object.assign(new Error(`${path} does not exist, or cannot be read`), { code: "ENOENT" });
  return file;
}

/** Returns a new, empty file. The system may have cleared its directory since the client opened. */
function created(path: string): File {
  makeDirectory(parentOf(path));
  const file = new File(urlOf(path));
  file.create({ overwrite: true });
  return file;
}

/** Gives the error of a full disk its code. Expo passes on only the system's message. */
async function coded<T>(work: () => T | Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (cause) {
    const message = String((cause as Error | undefined)?.message);
    if (!/ENOSPC|No space left|out of space|enough space/i.test(message)) throw cause;
    throw Object.assign(new Error(message, { cause }), { code: "ENOSPC" });
  }
}
