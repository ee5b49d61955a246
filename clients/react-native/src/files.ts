// Files and their transfer, on expo-file-system and expo-crypto. Digests and encryption hold the whole file in memory.
import type { HostFiles } from "@parleychat/client/host";
import { aesDecryptAsync, aesEncryptAsync, AESEncryptionKey, AESSealedData, CryptoDigestAlgorithm, digest } from "expo-crypto";
import { Directory, File, FileMode, type FileHandle } from "expo-file-system";
import { fetch } from "expo/fetch";
import { nameOf, parentOf, urlOf } from "./paths.ts";

const nonce = new Uint8Array(12); // each key encrypts one file
const tagSize = 16;

export const sha256 = async (bytes: Uint8Array): Promise<Uint8Array> =>
  new Uint8Array(await digest(CryptoDigestAlgorithm.SHA256, bytes as Uint8Array<ArrayBuffer>));

export const files: HostFiles = {
  makeDirectory: (path) => coded(() => void makeDirectory(path)),

  remove: (path) =>
    coded(() => {
      for (const entry of [new File(urlOf(path)), new Directory(urlOf(path))]) if (entry.exists) entry.delete();
    }),

  rename: (from, to) => coded(() => existing(from).move(writable(to), { overwrite: true })),

  copy: (from, to) => coded(() => existing(from).copy(writable(to), { overwrite: true })),

  size: (path) => coded(() => existing(path).size),

  read: (path) => coded(() => existing(path).bytes()),

  write: (path, bytes) =>
    coded(async () => {
      const file = created(path);
      await file.write(bytes);
      checkSize(file, bytes.length);
    }),

  readAt: (path, offset, size) => withHandleAt(path, offset, (handle) => handle.readBytes(size)),

  writeAt: (path, offset, bytes) => withHandleAt(path, offset, (handle) => handle.writeBytes(bytes)),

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
      onProgress: ({ bytesSent, totalBytes }) => progress(Number(bytesSent), Number(totalBytes)), // bigints in Expo 58 on iOS
      signal,
    });
    return status;
  },

  // File.upload cannot send a part of a file.
  async request({ url, method, headers, path, offset, size }, { signal }) {
    const body = size > 0 ? ((await files.readAt!(path, offset, size)) as Uint8Array<ArrayBuffer>) : null;
    const response = await fetch(url, { method, headers, ...(body && { body }), signal, credentials: "omit", redirect: "manual" });
    const header = (name: string) => response.headers.get(name) ?? "";
    return { status: response.status, type: header("Content-Type"), offset: header("Upload-Offset") };
  },

  // File.downloadFileAsync reports neither the status nor the type.
  download: (url, path, { progress, signal }, from = 0) =>
    coded(async () => {
      const asked = { "Cache-Control": "no-store", ...(from > 0 && { Range: `bytes=${from}-` }) };
      const { status, headers, body } = await fetch(url, { signal, credentials: "omit", headers: asked });
      const [kept, length] = [status === 206 ? from : 0, Number(headers.get("Content-Length")) || 0];
      const size = length && kept + length;
      const reader = body?.getReader();
      try {
        if (status === 200 || status === 206) {
          const file = kept > 0 ? existing(path) : created(path);
          const received = await save(reader, file, kept, (received) => progress(received, size));
          checkSize(file, size > 0 && !headers.get("Content-Encoding") ? size : received);
        }
      } finally {
        reader?.cancel().catch(() => undefined);
      }
      return { status, type: headers.get("Content-Type") ?? "" };
    }),
};

/** Writes after the first `kept` bytes of a file, and returns its size. */
async function save(
  reader: ReadableStreamDefaultReader<Uint8Array> | undefined,
  file: File,
  kept: number,
  progress: (received: number) => void,
): Promise<number> {
  const handle = file.open(kept > 0 ? FileMode.ReadWrite : FileMode.WriteOnly);
  try {
    if (kept > 0) handle.offset = kept;
    let received = kept;
    for (let part = await reader?.read(); part && !part.done; part = await reader?.read()) {
      await handle.writeBytes(part.value); // asynchronous from Expo 58
      progress((received += part.value.length));
    }
    return received;
  } finally {
    handle.close();
  }
}

function withHandleAt<T>(path: string, offset: number, work: (handle: FileHandle) => T | Promise<T>): Promise<T> {
  return coded(async () => {
    const handle = existing(path).open(FileMode.ReadWrite);
    try {
      handle.offset = offset;
      return await work(handle); // asynchronous from Expo 58
    } finally {
      handle.close();
    }
  });
}

function checkSize({ size }: File, expected: number): void {
  if (size !== expected) throw new Error(`the file has ${size} bytes instead of ${expected}`);
}

/** In Android's `no_backup`, Expo can write only to paths that exist. So each directory is created through its parent. */
function makeDirectory(path: string): Directory {
  const directory = new Directory(urlOf(path || "/"));
  if (path && !directory.exists) makeDirectory(parentOf(path)).createDirectory(nameOf(path));
  return directory;
}

/** Returns a file that Expo can overwrite. The system may have cleared its directory since the client opened. */
function writable(path: string): File {
  const directory = makeDirectory(parentOf(path));
  const file = new File(urlOf(path));
  if (path.includes("/no_backup/") && !file.exists) directory.createFile(nameOf(path), null);
  return file;
}

function existing(path: string): File {
  const file = new File(urlOf(path));
  if (!file.exists) throw Object.assign(new Error(`${path} does not exist, or cannot be read`), { code: "ENOENT" });
  return file;
}

/** Returns a new, empty file. */
function created(path: string): File {
  const file = writable(path);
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
