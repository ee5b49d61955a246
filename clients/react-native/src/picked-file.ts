import type { FileDetails } from "@parleychat/client";

/** A file that the user has chosen, as `client.sendFiles` takes it. `path` is absolute, or a `file:` URL. */
export interface PickedFile extends FileDetails {
  readonly file: { readonly path: string };
  /** The file before it was reduced, which the composer lets the user choose instead. */
  readonly original?: PickedFile;
}

/** The SDK's limit for one message. */
export const filesMax = 10;
