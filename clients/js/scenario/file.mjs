// The steps about attachments.
import { awaited } from "./amend.mjs";

/** A step's text, repeated up to its size. */
function content({ text, size }) {
  return size > 0 ? Buffer.alloc(size, text) : Buffer.from(text);
}

/** Uploads a file, and sends a message whose body is the file's name. */
export async function sendFile(player, c, id, step) {
  const media = await c.upload(id, player.sdk.file(player.directory, content(step)), { type: "text/plain" });
  await c.send(id, { kind: "document", data: new TextEncoder().encode(step.name) }, { media: [media] });
}

/** Checks the content of a message's attachment. */
export async function download(player, c, id, step) {
  const { media } = await awaited(c, id, step.message);
  if (media.length !== 1) throw new Error(`the message has ${media.length} attachments, want 1`);
  const [got, want] = [await player.sdk.download(c, id, media[0]), content(step)];
  if (!got.equals(want)) throw new Error(`the file has ${got.length} bytes, and differs from the ${want.length} expected`);
}
