// An archive lacks the edits that came after it was written, and a new device cannot decrypt them. It therefore asks for
// those messages although it has their earlier text, because a resend includes the latest edit. The same holds for a poll's closing.
import type { Span } from "../store.js";
import type { Context } from "./context.js";
import { isYoung, keep, recordOf } from "./plaintext.js";
import { closingDigest } from "./poll-count.js";
import { owe, URGENT } from "./progress.js";
import type { Room } from "./room.js";
import { ignorePermanent } from "./server.js";
import { recount, renewRequestKeys } from "./wants.js";

/** Compares the stored messages with the server's edits. It runs within `Room.run`. */
export async function askForEdits(c: Context, room: Room): Promise<void> {
  const { r, conversation } = room;
  const outdated: Span[] = [];
  let from = r.first;
  while (from > 0 && from <= r.seq) {
    const page = await c.server.ask({ amendments: { conversation, from, to: r.seq } }, "amendments").catch(ignorePermanent);
    if (!page || page.to < from) break;
    const edits = page.amendments.filter((a) => (a.body || closingDigest(a.annotations)) && !a.deleted);
    if (edits.length > 0) await c.catchUp(room).catch(ignorePermanent); // the group log may have some of them
    for (const { seq, body, annotations } of edits) {
      const p = await recordOf(room, seq);
      if (!p?.content || !isYoung(p.at, c.server.now)) continue;
      const wantedEdit = body ? room.vault.mls.digest(body.data) : closingDigest(annotations)!;
      if ([p, ...p.edits, ...(p.annotations ?? [])].some(({ digest }) => digest === wantedEdit)) continue;
      keep(room, seq, { ...p, waiting: true, wantedEdit });
      outdated.push([seq, seq]);
    }
    from = page.to + 1;
  }
  if (outdated.length > 0) {
    await renewRequestKeys(room);
    await recount(c, room, outdated);
    owe(room, URGENT);
  }
  r.imported = false;
  room.save();
}
