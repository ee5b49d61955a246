import type { FileDetails } from "@parleychat/client";

/** A file that the user has chosen, as `client.sendFiles` takes it. `path` is absolute, or a `file:` URL. */
export interface PickedFile extends FileDetails {
  readonly file: { readonly path: string };
}

/** The SDK's limit for one message. */
export const filesMax = 10;
