// While a repair replaces messages.db, the outbox is kept in keys.db, so that a kill or a full disk cannot lose it.
import type { Saved } from "../store.js";
import { utf8 } from "../wire/bytes.js";
import { decodeDraft, decodeLane, decodeMeta, encodeDraft, encodeLane, encodeMeta } from "./encoding.js";

export type Outbox = Omit<Saved, "conversations">;

/** The prefix of the records. */
export const SALVAGE = "salvage/";

export function salvageRecords({ meta, lanes, drafts }: Outbox): Map<string, Uint8Array> {
  const tables = { meta: meta ? [encodeMeta(meta)] : [], lanes: lanes.map(encodeLane), drafts: drafts.map(encodeDraft) };
  return new Map(
    Object.entries(tables).flatMap(([table, texts]) => texts.map((text, i) => [`${SALVAGE}${table}/${i}`, utf8(text)] as const)),
  );
}

/** Returns the outbox in the records, or undefined if there is none. */
export function salvagedOutbox(records: readonly (readonly [key: string, text: string])[]): Outbox | undefined {
  const rows = (table: string) => records.filter(([key]) => key.startsWith(`${SALVAGE}${table}/`)).map(([, text]) => text);
  const [meta] = rows("meta").map(decodeMeta);
  return meta && { meta, lanes: rows("lanes").map(decodeLane), drafts: rows("drafts").map(decodeDraft) };
}
