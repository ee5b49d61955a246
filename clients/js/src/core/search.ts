// The steps of a search that need the core. Their arguments and results can be posted to another tab.
import { cardView } from "../card.js";
import { ParleyError } from "../errors.js";
import { isDirect } from "../ids.js";
import { attachedText, partsOf, rangesOf } from "../match.js";
import * as ranges from "../ranges.js";
import type { MatchRange, SearchHit } from "../search-api.js";
import type { MessageRecord, Span } from "../store.js";
import { plainText } from "../text/formatting.js";
import { kindNumber, messageView } from "../views.js";
import { fromHex, toHex } from "../wire/bytes.js";
import type { Init } from "../wire/codec.js";
import * as wire from "../wire/schema.js";
import { messageOf, type Conv } from "./conversation.js";
import type { Core } from "./core.js";
import type { LayerCalls } from "./layer.js";

/** How many sequences one step reads from the device. */
const scanMax = 1_000;
/** How long a search waits for a connection that is being made. */
const connectWait = 2_000;
/** How many pages from before encryption are read to find out whether the server has anything to search. */
const probeMax = 50;

/** A search, with the fields of `wire.SearchMessages`. */
export interface Filter extends Omit<wire.SearchMessages, "conversation" | "cursor"> {
  readonly conversation: string;
}

/** A conversation to search on the device. */
export interface Scope {
  readonly id: string;
  /** The first encrypted sequence, or Infinity. */
  readonly encrypted: number;
  /** What the key store may have, and the encrypted messages that the device lacks. */
  readonly stored: Span[];
  lacking: Span[];
  /** The highest sequence that is left to search, and a time in milliseconds after which none of those was sent. */
  to: number;
  newest: number;
}

/** What the steps need. */
export interface Host {
  readonly core: Core;
  ask(request: Init<wire.Request>): Promise<wire.ServerMessage>;
  /** Reads the newest page of a range into the store, and resolves with whether it brought anything. */
  fill(v: Conv, span: Span): Promise<boolean>;
}

/** Returns the first encrypted sequence. A server's word on messages from there on counts for nothing. */
function encryptedFrom(core: Core, id: string): number {
  return core.conversations.get(id)?.r.encryptedSince || (core.gate.pins.has(id) ? 1 : Infinity);
}

/** Calls the encryption layer, and resolves with undefined if there is none that works. */
function layerCall<N extends "decryptedRanges" | "decrypted">(core: Core, name: N, ...[id, ...args]: Parameters<LayerCalls[N]>) {
  return core.calls.encryption(name, id, ...args).catch(() => core.usable()) as Promise<Awaited<ReturnType<LayerCalls[N]>> | undefined>;
}

async function isOnline(core: Core): Promise<boolean> {
  return core.online(core.connection.status === "offline" ? 0 : connectWait).then(
    () => true,
    () => false,
  );
}

async function scopeOf(core: Core, { r }: Conv): Promise<Scope> {
  const encrypted = encryptedFrom(core, r.id);
  const keys = encrypted < r.last ? await layerCall(core, "decryptedRanges", r.id) : undefined;
  let lacking = ranges.missing(keys?.have ?? [], encrypted + 1, r.last);
  for (const known of core.o.encryption ? [r.hidden, r.held] : []) lacking = lacking.flatMap((span) => ranges.missing(known, ...span));
  const newest = r.left || r.blocked || !r.active ? Infinity : r.active / 1000; // in those cases it is not the newest message's time
  return { id: r.id, encrypted, stored: keys?.stored ?? [], lacking, to: r.last, newest };
}

/** Returns the messages from before encryption that may match, and that the device does not hold. */
async function plainGap(core: Core, { r }: Conv, f: Filter): Promise<Span | undefined> {
  const encrypted = encryptedFrom(core, r.id);
  if (encrypted === Infinity) return [1, r.last];
  const gap = ranges.missing(r.held, isDirect(r.id) ? 1 : 2, encrypted - 1).at(-1); // a group begins with the event of its creation
  const [next] = gap && f.since ? await core.messages(r.id, gap[1] + 1, r.last, 1) : [];
  return next && next.at < f.since ? undefined : gap;
}

/** Reads back from the start of encryption until a message shows. A member who joined later finds none, and need not ask the server. */
async function probe({ core, fill }: Host, v: Conv, f: Filter): Promise<void> {
  for (let pages = 0; pages < probeMax; pages++) {
    const gap = await plainGap(core, v, f);
    if (!gap || (await core.messages(v.r.id, 1, encryptedFrom(core, v.r.id) - 1, 1)).length > 0) return;
    if (!(await isOnline(core)) || !(await fill(v, gap))) return;
    await core.settled();
  }
}

/** Decides what is searched where. The server gets the query only if it has something to search. */
async function plan(host: Host, f: Filter, deviceOnly: boolean): Promise<{ scopes: Scope[]; server: boolean }> {
  const { core } = host;
  core.usable();
  const one = core.conversations.get(f.conversation);
  if (f.conversation && !one) throw new ParleyError("unknown", `unknown conversation ${f.conversation}`);
  const all = one ? [one] : [...core.conversations.values()].filter((v) => v.stated).sort((a, b) => b.r.active - a.r.active);
  await core.settled();
  if (one && !deviceOnly && core.gate.pins.has(one.r.id)) await probe(host, one, f);
  let server = !one && !core.session?.synced && all.length === 0;
  for (const v of all) server ||= !!(await plainGap(core, v, f));
  const scopes: Scope[] = [];
  for (const v of all) scopes.push(await scopeOf(core, v));
  return { scopes, server: server && !deviceOnly };
}

function hitOf(core: Core, m: MessageRecord, text: string, found: readonly MatchRange[]): SearchHit {
  return { conversation: m.conversation, message: messageView(m, core.meta.user), text, ranges: found };
}

/** Asks the server for one page. It resolves with undefined if the server is unreachable or cannot search. */
async function ask(
  host: Host,
  f: Filter,
  cursor: Uint8Array,
): Promise<(Omit<wire.SearchPage, "hits"> & { hits: SearchHit[] }) | undefined> {
  const { core } = host;
  if (!(await isOnline(core))) return undefined;
  const reply = await host.ask({ searchMessages: { ...f, conversation: fromHex(f.conversation), cursor } }).catch((e: ParleyError) => {
    if (!["network", "interrupted"].includes(e.code)) throw e;
  });
  const page = reply?.searchPage;
  return (
    page && {
      ...page,
      hits: page.hits.flatMap(({ message: w, text, ranges: at }) => {
        const id = w ? toHex(w.conversation) : "";
        if (!w || w.seq >= encryptedFrom(core, id)) return [];
        const v = core.conversations.get(id);
        if (v) v.repliesFrom = Math.min(v.repliesFrom, w.seq); // as with replies, the app must hear of changes to what is not held
        w.reactions = w.reactions.filter((r) => !/^🔒\w{32}$/u.test(r.emoji)); // encrypted, on an older message
        return hitOf(
          core,
          messageOf(id, w),
          text,
          at.flatMap((end, i): MatchRange[] => (i % 2 ? [[at[i - 1]!, end]] : [])),
        );
      }),
    }
  );
}

const sentAt = (m: MessageRecord): number => m.imported ?? m.at;

/** Returns whether a message passes the filters. */
function admits(m: MessageRecord, f: Filter): boolean {
  if (m.deleted || m.streaming || (f.sender && m.from !== f.sender) || (f.kind && m.kind !== f.kind)) return false;
  if ((f.since && sentAt(m) < f.since) || (f.until && sentAt(m) >= f.until)) return false;
  const { kinds = [] } = f;
  if (kinds.length === 0 || kinds.includes(m.kind)) return true;
  return m.kind !== wire.KIND_TEXT && !!messageView(m, "").attachments?.some((file) => kinds.includes(kindNumber(file.kind)));
}

/** Returns what a search looks at, with the text or the caption in the given form. */
function searchedText(m: MessageRecord, form = (text: string) => text): string {
  return m.kind === wire.KIND_TEXT
    ? form(m.text ?? "")
    : m.kind >= wire.KIND_IMAGE && m.kind <= wire.KIND_DOCUMENT && m.data
      ? attachedText(m.data, form)
      : "";
}

/** Searches the next messages of a conversation, backwards, in the core's store and in the key store. */
async function scan(
  { core }: Host,
  f: Filter,
  s: Scope & { from: number },
): Promise<Pick<Scope, "to" | "newest"> & { hits: SearchHit[]; unreadable: number[] }> {
  core.usable();
  await core.settled();
  const r = core.conversations.get(s.id)?.r;
  const to = Math.max(...[r?.held ?? [], s.stored].map((spans) => ranges.top(ranges.within(spans, s.from, s.to))));
  if (!r || to === 0) return { to: 0, newest: 0, hits: [], unreadable: [] };
  const from = Math.max(to - scanMax + 1, s.from);
  const { held } = r;
  const all = (await core.messages(s.id, from, to, scanMax)).filter((m) => ranges.run(held, m.seq));
  const rest = ranges.missing(held, from, to).flatMap((span) => ranges.within(s.stored, ...span));
  if (rest.length > 0) all.push(...((await layerCall(core, "decrypted", s.id, rest, [f.sender, ...r.members.map((m) => m.user)])) ?? []));
  all.sort((a, b) => b.seq - a.seq);

  // If the parser cannot be loaded, Markdown is still searched as it was written.
  const parser = all.some((m) => m.markdown) ? await import("../markdown.js").catch(() => undefined) : undefined;
  const parts = f.query ? partsOf(f.query) : [];
  const out = { to: from - 1, newest: s.newest, hits: [] as SearchHit[], unreadable: [] as number[] };
  for (const m of all) {
    if (ranges.run(r.hidden, m.seq)) continue;
    if (m.unreadable === "history") out.unreadable.push(m.seq);
    out.newest = m.at / 1000; // not the imported date: an import can follow newer messages
    if (!admits(m, f)) continue;
    const shown = searchedText(m, m.markdown ? parser?.plainMarkdown : plainText);
    const written = searchedText(m);
    const [preferred, other] = m.markdown ? [shown, written] : [written, shown]; // as on the server
    let found = rangesOf(parts, preferred);
    const matches = () => found.length > 0 || parts.length === 0;
    let text = matches() ? preferred : other;
    if (text !== preferred) found = rangesOf(parts, text);
    const link = !matches() && written && cardView(m)?.link;
    if (link) {
      text = [written, link.title, link.description].filter(Boolean).join("\n");
      found = rangesOf(parts, text);
    }
    if (matches() && out.hits.push(hitOf(core, m, text, found)) === f.limit) return { ...out, to: m.seq - 1 };
  }
  return out;
}

export const steps = { plan, ask, scan };
export type Steps = typeof steps;
