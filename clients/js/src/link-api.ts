// The public types of link previews.

/** What a web page says about itself. */
export interface LinkDetails {
  /** It is cut to 200 characters. */
  readonly title?: string;
  /** It is cut to 400 characters. */
  readonly description?: string;
  /** A JPEG of up to 6,144 bytes, in Base64 without a `data:` prefix. Anything else is left out. */
  readonly image?: string;
}

/** The preview of a link in a message's text. The sender can forge all but `url` and `host`, so always show the host. */
export interface LinkPreview {
  /** An `http` or `https` URL that occurs in the text. */
  readonly url: string;
  /** The URL's host in ASCII, so that it cannot look like another. */
  readonly host: string;
  /** Plain text, or empty. */
  readonly title: string;
  /** Plain text, or empty. */
  readonly description: string;
  /** A JPEG in Base64, without a `data:` prefix. */
  readonly image?: string;
}

/** Fetches a page for `previewLink`, and resolves with undefined if it has no preview. */
export type LinkFetcher = (url: string, signal?: AbortSignal) => Promise<LinkDetails | undefined>;

/** Options of `previewLink`. */
export interface LinkPreviewOptions {
  /** Also fetches for an encrypted conversation. Whoever fetches learns the URL, so ask the user first. */
  readonly evenIfEncrypted?: boolean;
  /** Passed to `Options.fetchLink`. Once it has aborted, the result is undefined. */
  readonly signal?: AbortSignal;
}
