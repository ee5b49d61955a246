// Runs a search in the calling tab: it takes steps in the core, and merges the device's hits with the server's.
import type { Kind, Range } from "./api.js";
import type { Link } from "./core/calls.js";
import type { Filter, Scope, Steps } from "./core/search.js";
import { ParleyError } from "./errors.js";
import { partsOf } from "./match.js";
import * as ranges from "./ranges.js";
import type { SearchCursor, SearchHit, SearchOptions, SearchResult } from "./search-api.js";
import type { Span } from "./store.js";
import { kindNumber } from "./views.js";
import { wellFormed } from "./wire/bytes.js";
import { KIND_TEXT } from "./wire/schema.js";

const limitMax = 100;

/** What a cursor is. */
interface Progress {
  /** The conversations on the device. Each has been searched above its `to`. */
  scopes: Scope[];
  /** The server's cursor, or undefined if it is not asked any more. */
  server: Uint8Array | undefined;
  /** A time in milliseconds after which the server has no more hits, or Infinity if it has not said so. */
  reached: number;
  /** The device also searches the messages that are not encrypted. */
  plain: boolean;
  /** Hits that were found and not returned yet, and the keys of all that were found. */
  found: SearchHit[];
  seen: Set<string>;
  skipped: { offline: boolean; unavailable: boolean; archive: boolean };
}

const sentAt = ({ message }: SearchHit): number => +(message.importedAt ?? message.at);
/** The sort is stable, so hits of the same millisecond keep the order in which they were found. */
const newestFirst = (a: SearchHit, b: SearchHit): number => sentAt(b) - sentAt(a);

function searchedKind(kind: Kind): number {
  if (kind === "ciphertext") throw new ParleyError("bad_request", "messages of kind ciphertext cannot be searched");
  return kind === "text" ? KIND_TEXT : kindNumber(kind as "image");
}

function filterOf(query: string, o: SearchOptions): Filter {
  const [since, until] = [o.since ? Math.max(+o.since, 0) * 1000 : 0, o.until ? Math.max(+o.until * 1000, 1) : 0];
  if (Number.isNaN(since + until)) throw new ParleyError("bad_request", "since and until must be valid dates");
  if (query || !(o.kind || o.kinds?.length)) partsOf(query);
  return {
    query: wellFormed(query),
    conversation: o.conversation ?? "",
    sender: o.sender ?? "",
    archive: !!o.archive,
    since: Math.min(since, Number.MAX_SAFE_INTEGER),
    until: Math.min(until, Number.MAX_SAFE_INTEGER),
    kind: o.kind ? searchedKind(o.kind) : 0,
    kinds: o.kinds?.map(searchedKind) ?? [],
    limit: Math.min(Math.max(Math.floor(o.limit || 20), 1), limitMax),
  };
}

/** Implements `Client.search`. */
export async function search(link: Link, query: string, o: SearchOptions): Promise<SearchResult> {
  const filter = filterOf(query, o);
  const step = <N extends keyof Steps>(name: N, argument: Parameters<Steps[N]>[2]) =>
    abortable(o.signal, () => link.call("search", name, filter, argument)) as ReturnType<Steps[N]>;

  let p = structuredClone(o.cursor) as Progress | undefined; // the app may use a cursor twice
  if (!p) {
    const { scopes, server } = await step("plan", !!o.deviceOnly);
    const skipped = { offline: false, unavailable: false, archive: false };
    p = { scopes, server: server ? new Uint8Array() : undefined, reached: Infinity, plain: !server, found: [], seen: new Set(), skipped };
  }
  const { found, seen, skipped, scopes } = p;
  const take = (hits: readonly SearchHit[]) => {
    for (const hit of hits) if (seen.size < seen.add(hit.message.messageId).size) found.push(hit);
    found.sort(newestFirst);
  };
  const floor = (s: Scope) => (p.plain ? 1 : s.encrypted);
  const encryptedFrom = new Map(scopes.map((s) => [s.id, s.encrypted]));
  /** Returns a time after which the server has nothing more. */
  const serverReached = () => {
    // A conversation's plain messages are older than its encrypted ones.
    if (!p.server || filter.conversation) return -Infinity;
    // A server that names no time is trusted for a page at a time.
    const last = found.filter((h) => h.message.seq < (encryptedFrom.get(h.conversation) ?? Infinity))[filter.limit - 1];
    return Math.min(p.reached, last ? sentAt(last) : Infinity);
  };
  const unfinished = () => scopes.filter((s) => s.to >= floor(s)).sort((a, b) => a.newest - b.newest || 0);
  let waiting = unfinished(); // the most recent last
  const scan = async (s: Scope) => {
    const { hits, unreadable, ...next } = await step("scan", { ...s, from: floor(s) });
    Object.assign(s, next);
    if (s.to >= floor(s)) {
      let at = waiting.length;
      while (at > 0 && waiting[at - 1]!.newest > s.newest) at--;
      waiting.splice(at, 0, s);
    }
    for (const seq of unreadable) s.lacking = ranges.add(s.lacking, seq, seq);
    take(hits);
  };
  const ask = async (cursor: Uint8Array) => {
    const page = await step("ask", cursor);
    p.server = page?.cursor.length ? page.cursor : undefined;
    p.reached = page?.reached ? Math.floor(page.reached / 1000) : Infinity;
    if (!page) {
      p.plain = skipped.offline = true;
      waiting = unfinished();
    }
    skipped.archive ||= !!page?.archived;
    skipped.unavailable ||= !!page?.unavailable;
    take(page?.hits ?? []);
  };

  // Each step advances the source that may have the newest hit. A hit is settled once no source can have a newer one.
  let settled: number;
  for (;;) {
    const device = waiting.at(-1);
    const server = serverReached();
    const reached = Math.max(server, Math.floor(device?.newest ?? -Infinity));
    settled = found.filter((hit) => sentAt(hit) >= reached).length;
    if (settled >= (o.eager ? 1 : filter.limit)) break;
    if (device && device.newest > server) await scan(waiting.pop()!);
    else if (p.server) await ask(p.server);
    else break;
  }

  const hits = found.splice(0, Math.min(settled, filter.limit));
  const more = found.length > 0 || p.server || waiting.length > 0;
  const encrypted = scopes.flatMap((s) => (s.lacking.length > 0 ? { conversation: s.id, ranges: s.lacking.map(rangeOf) } : []));
  return { hits, skipped: { ...skipped, encrypted }, ...(more && { cursor: p as unknown as SearchCursor }) };
}

const rangeOf = ([from, to]: Span): Range => ({ from, to });

/** Rejects as soon as the signal is aborted. The step itself runs to its end. */
function abortable<T>(signal: AbortSignal | undefined, run: () => Promise<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    signal?.throwIfAborted();
    const abort = () => reject(signal!.reason as Error);
    signal?.addEventListener("abort", abort);
    void run()
      .then(resolve, reject)
      .finally(() => signal?.removeEventListener("abort", abort));
  });
}
