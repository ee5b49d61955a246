import { pause } from "../core/clock.js";
import { within } from "../ranges.js";
import type { MessageRecord, Span } from "../store.js";
import { sameBytes } from "../wire/bytes.js";
import { ANNOTATION_VOTE } from "../wire/schema.js";
import type { Context } from "./context.js";
import * as incoming from "./incoming.js";
import { isSecret, NONE, recordsAt, type Plaintext } from "./plaintext.js";
import type { Room } from "./room.js";
import { intersect, subtract } from "./spans.js";
import { showUnseen } from "./unseen.js";

const pageMax = 200;

function differs(room: Room, me: string, m: MessageRecord, p: Plaintext | undefined): boolean {
  if (!isSecret(room, m.seq)) return !!p?.reactions.length;
  const edit = m.unreadable || m.deleted ? undefined : p?.edits.at(-1);
  if (edit && (edit.text !== (m.text ?? "") || (edit.card ?? "") !== (m.card ?? "") || !sameBytes(edit.data, m.data ?? NONE))) return true;
  if (p?.content && m.annotations?.[ANNOTATION_VOTE]?.incomplete) return true;
  // A resend has no reactions, and an archive can bring them later.
  if (!m.unreadable) return !m.deleted && (p?.reactions.length ?? 0) > (m.reactions ?? []).reduce((n, r) => n + r.count, 0);
  return !!p?.content || (m.unreadable === "history" && !!m.waiting !== (!!p?.waiting && m.from !== me));
}

/**
 * Replaces the newest page of placeholders in the core whose messages have arrived, or are no longer awaited.
 * It runs within `Room.run`.
 */
export async function refresh(c: Context, room: Room): Promise<void> {
  const { core, server } = c;
  const { r } = room;
  // What was translated before the change must have reached the core's store.
  await room.vault.flush();
  await pause(0);
  await core.settled();
  const v = core.conversations.get(room.id);
  r.refresh = intersect(r.refresh, v?.r.held ?? []);
  room.save();
  const last = r.refresh.at(-1);
  if (!v || !last) return;
  const span = within([last], last[1] - pageMax + 1, last[1])[0]!;
  const held = await core.messages(room.id, ...span, pageMax);
  const records = await recordsAt(
    room,
    held.map((m) => m.seq),
  );
  let stale = held.filter((m, i) => differs(room, c.me, m, records[i])).map((m) => m.seq);
  while (stale.length > 0) {
    const { amended } = v.r;
    const page = await server.ask(
      {
        history: { conversation: room.conversation, from: stale[0], to: stale.at(-1), limit: pageMax },
      },
      "page",
    );
    await incoming.page(c, room, page);
    if (core.session !== server.session || core.conversations.get(room.id) !== v) return;
    const messages = page.items.flatMap(({ message }) => (message && stale.includes(message.seq) ? message : []));
    const replaced = messages.map(({ seq }): Span => [seq, seq]);
    core.amender.replace(v, messages, amended);
    showUnseen(core, room, replaced); // in the same write, so that an app which marks the text read leaves nothing unread
    stale = stale.slice(1).filter((seq) => seq > page.to);
  }
  await core.settled();
  r.refresh = subtract(r.refresh, [span]);
  room.save();
}
