import type { Edit, Range } from "../api.js";
import { editView } from "../views.js";
import { fromHex, toHex } from "../wire/bytes.js";
import type { Asker } from "./ask.js";
import { chunks } from "./chunks.js";
import type { Core } from "./core.js";
import type { Lookup } from "./lookup.js";
import { sendReadMark } from "./preferences.js";

/** How many ranges one request deletes, and how many messages for everyone. */
const deletedMax = 100;

type Needs = Pick<Core, "amender" | "changes" | "committed" | "conversations" | "marks" | "meta" | "online" | "put" | "spareCards">;

/** The calls that edit, delete, react to and report messages. */
export function messageCalls(core: Needs, asker: Asker, lookup: Lookup) {
  return {
    async edit(id: string, seq: number, text: string | undefined, data: Uint8Array | undefined): Promise<void> {
      await core.changes.submit({ conversation: id, seq, text, data: data && toHex(data) });
    },

    /** `edit` that replaces the card. */
    async editWithCard(id: string, seq: number, text: string | undefined, data: Uint8Array | undefined, card: string): Promise<void> {
      await core.changes.submit({ conversation: id, seq, text, data: data && toHex(data), card });
    },

    async edits(id: string, seq: number): Promise<Edit[]> {
      const m = await asker.ask({ edits: { conversation: fromHex(id), seq } }, true);
      return (m.edits?.bodies ?? []).map(editView);
    },

    async deleteForEveryone(id: string, seqs: readonly number[]): Promise<void> {
      for (const part of chunks(seqs, deletedMax)) {
        await asker.ask({ delete: { conversation: fromHex(id), ranges: rangesOf(part), forEveryone: true } }, true);
      }
    },

    async deleteForMe(id: string, which: readonly number[] | Range): Promise<void> {
      const v = lookup.get(id);
      const all = "from" in which ? [{ from: Math.max(which.from, 1), to: Math.min(which.to, v.r.last) }] : rangesOf(which);
      // The server deletes only messages that it knows to be read. The user's own may have no mark yet.
      const onlyOwn = v.r.own - v.r.ownAtRead === v.r.last - v.r.read;
      if (onlyOwn && all.some((r) => r.to > v.r.read)) await core.marks.read(v, v.r.last, true);
      if (all.some((r) => r.to > v.r.confirmedRead && r.to <= v.r.read)) await sendReadMark(core, asker, v);
      for (const part of chunks(all, deletedMax)) {
        await asker.ask({ delete: { conversation: fromHex(id), ranges: part } }, true);
        if (core.conversations.get(id) !== v) return;
        for (const { from, to } of part) core.amender.hide(v, from, to);
        core.amender.doubtSummaries(v);
      }
      await core.committed();
    },

    async hideSpareCard(id: string, seq: number): Promise<void> {
      core.spareCards.hide(lookup.get(id), seq);
      await core.committed();
    },

    async react(id: string, seq: number, emoji: string): Promise<void> {
      await core.changes.submit({ conversation: id, seq, emoji: emoji ?? "" });
    },

    async report(id: string, seqs: readonly number[], reason: string, quotes?: readonly string[]): Promise<void> {
      await asker.ask({ report: { conversation: fromHex(id), seqs, reason, quotes } }, false);
    },
  };
}

/** Merges sequences into sorted ranges. */
function rangesOf(seqs: readonly number[]): Range[] {
  const out: { from: number; to: number }[] = [];
  for (const seq of [...seqs].sort((a, b) => a - b)) {
    const last = out.at(-1);
    if (last && seq <= last.to + 1) last.to = seq;
    else out.push({ from: seq, to: seq });
  }
  return out;
}
