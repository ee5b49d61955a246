// The opaque files that the server keeps for the user. See docs/reference/protocol-features.md.
import type * as wire from "../wire/schema.js";
import { fileMax, oversized } from "./archive.js";
import { hashOf } from "./codes.js";
import { ignorePermanent, Refused, type Server } from "./server.js";

const listedMax = 100_000;

/** Stores a file, and returns its SHA-256. */
export async function putFile(server: Server, name: string, file: Uint8Array): Promise<Uint8Array> {
  const sha256 = await hashOf(file);
  const { url } = await server.ask({ putUserFile: { name, size: file.length, sha256 } }, "ticket");
  await server.http.put(url, file, server.signal());
  return sha256;
}

/** Returns a file, or undefined if there is none. */
export async function getFile(server: Server, name: string): Promise<Uint8Array | undefined> {
  const ticket = await server.ask({ getUserFile: { name } }, "ticket").catch((e: unknown) => {
    if (e instanceof Refused && e.error.name === "no_media") return undefined;
    throw e;
  });
  if (!ticket) return undefined;
  const { status, body } = await server.http.get(ticket.url, fileMax, server.signal());
  if (status === 404) return undefined;
  if (status !== 200) throw Refused.as("unavailable", `download failed: HTTP ${status}`);
  if (!body) throw oversized("a file", fileMax);
  return body;
}

export async function listFiles(server: Server, prefix: string): Promise<wire.UserFile[]> {
  const all: wire.UserFile[] = [];
  for (;;) {
    const { files, more } = await server.ask({ listUserFiles: { prefix, after: all.at(-1)?.name } }, "userFiles");
    all.push(...files);
    if (!more) return all;
    if (files.length === 0 || all.length > listedMax) throw Refused.as("unavailable", "the list of files does not end");
  }
}

/** Whether the server has a backup that some recovery code can restore. */
export const hasBackup = async (server: Server): Promise<boolean> =>
  !!(await listFiles(server, "backup/").catch(ignorePermanent))?.some(({ name }) => name.endsWith("/index"));

/** Deletes a file, or all files below a name that ends in a slash. */
export async function deleteFiles(server: Server, name: string): Promise<void> {
  await server.ask({ deleteUserFiles: { name } }, "done");
}
