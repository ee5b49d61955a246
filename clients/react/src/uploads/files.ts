import type { Client, ConversationId, Draft, MediaId } from "@parleychat/client";

const most = 1_000; // addresses that are remembered
const good = 50 * 60_000; // milliseconds for which an address can be followed: an hour at least

interface Address {
  readonly url: Promise<string>;
  readonly since: number; // when it was asked for
}

/** Files knows where the files of messages are. An address is kept as long as it is good:
 * under another one the browser would fetch the same file again. */
export class Files {
  private readonly known = new Map<MediaId, Address>();

  constructor(private readonly client: Client) {}

  url(id: ConversationId, media: MediaId): Promise<string> {
    const known = this.known.get(media);
    if (known) return known.url;
    const url = this.client.url(id, media);
    this.known.set(media, { url, since: Date.now() });
    url.catch(() => this.known.delete(media));
    const oldest = this.known.keys().next().value!;
    if (this.known.size > most) this.known.delete(oldest);
    return url;
  }

  /** isOld says that an address may be no longer good. */
  isOld(media: MediaId): boolean {
    return Date.now() - (this.known.get(media)?.since ?? 0) > good;
  }

  /** expired says that an address is no longer good. */
  expired(media: MediaId): void {
    this.known.delete(media);
  }

  /** own gives a draft's uploads the addresses of its local copies, if those are shown: they need not come back. */
  own({ media = [], attachments = [] }: Draft): void {
    media.forEach((uploaded, i) => {
      const copy = attachments[i]?.media ?? uploaded;
      const local = this.known.get(copy);
      if (!local) return;
      this.known.delete(copy);
      this.known.set(uploaded, local);
    });
  }
}
