import { invalidResponse } from "../errors.js";
import type { LinkDetails } from "../link-api.js";
import { fromHex, toHex } from "../wire/bytes.js";
import type * as wire from "../wire/schema.js";
import type { Asker } from "./ask.js";
import type { Core } from "./core.js";
import type { Ticket } from "./layer.js";
import { fetchLink } from "./link-route.js";

/** The calls for link previews, and for the signed URLs of files. */
export function mediaCalls(core: Core, asker: Asker) {
  return {
    /** Whether the device knows a conversation, and has never seen it encrypted. */
    isPlain(id: string): boolean {
      const { conversations, gate } = core;
      return !!conversations.get(id)?.stated && !gate.pins.has(id) && !gate.turning.has(id);
    },

    fetchLink(url: string): Promise<LinkDetails | undefined> {
      return fetchLink(core, url);
    },

    async upload(id: string, size: number, type: string, sha256: Uint8Array): Promise<Ticket> {
      return ticketOf(await asker.ask({ upload: { conversation: fromHex(id), size, type, sha256 } }, true));
    },

    async download(id: string, media: string): Promise<Ticket> {
      return ticketOf(await asker.ask({ download: { conversation: fromHex(id), media: fromHex(media) } }, true));
    },

    async forwardFile(id: string, source: string, media: string): Promise<string> {
      return ticketOf(
        await asker.ask({ forwardFile: { conversation: fromHex(id), source: fromHex(source), media: fromHex(media) } }, false),
      ).media;
    },
  };
}

function ticketOf({ ticket }: wire.ServerMessage): Ticket {
  if (!ticket) throw invalidResponse();
  return { media: toHex(ticket.media), url: ticket.url };
}
