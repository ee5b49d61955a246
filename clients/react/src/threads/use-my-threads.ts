import { useEffect, useRef, useState } from "react";
import type { Client, Conversation, ConversationId, Item, Message, ThreadSummary } from "@parleychat/client";
import { useLive } from "../state/live.ts";

/** What each step adds: conversations that are searched, pages of roots in each, and rows. */
const step = { conversations: 30, pages: 2, rows: 20 };
const refreshEvery = 1_000; // milliseconds

/** A thread that the user follows. */
export interface MyThread {
  readonly conversation: Conversation;
  readonly root: number;
  /** The sequence and the time of its newest reply. */
  readonly last: number;
  readonly at: number;
  /** The number of replies. It is unknown without the root. */
  readonly count?: number;
}

interface Found {
  readonly summaries: ReadonlyMap<number, ThreadSummary>;
  readonly more: boolean;
  /** The server did not answer, so these are only the roots that the device holds. */
  readonly partial: boolean;
}

function followed(items: readonly Item[]): Found["summaries"] {
  const roots = items.filter((item): item is Message => item.type === "message" && !!item.replies?.following && item.replies.count > 0);
  return new Map(roots.map((root) => [root.seq, root.replies!]));
}

async function fetchRoots(client: Client, id: ConversationId, pages: number): Promise<Found> {
  let page = await client.threads(id);
  const roots = [...page.roots];
  for (let read = 1; page.next && read < pages; read++) {
    page = await client.threads(id, page.next);
    roots.push(...page.roots);
  }
  return { summaries: followed(roots), more: !!page.next, partial: false };
}

async function readRoots(client: Client, id: ConversationId, pages: number): Promise<Found> {
  const fetched = client.connection.status === "online" && (await fetchRoots(client, id, pages).catch(() => undefined));
  if (fetched) return fetched;
  const held = await client.messages(id).catch(() => undefined);
  return { summaries: followed(held?.items ?? []), more: false, partial: true };
}

/** Unread threads are always listed, also those whose root is too old or hidden from the user. */
function threadsOf(conversation: Conversation, found: Found | undefined): MyThread[] {
  const threads = new Map<number, MyThread>();
  const active = conversation.active.getTime();
  for (const { root, last } of conversation.unreadThreads ?? []) threads.set(root, { conversation, root, last, at: active });
  for (const [root, { last, lastAt, count }] of found?.summaries ?? []) {
    threads.set(root, { conversation, root, last, count, at: lastAt?.getTime() ?? active });
  }
  return [...threads.values()];
}

/** Reads the followed roots of conversations, one request at a time, and again when their threads change. */
function useRoots(ids: readonly ConversationId[], pages: number): ReadonlyMap<ConversationId, Found> {
  const { client } = useLive("connection");
  const online = client.connection.status === "online";
  const [found, setFound] = useState(new Map<ConversationId, Found>());
  const wanted = useRef(ids);
  wanted.current = ids;
  useEffect(() => {
    const fresh = new Set<ConversationId>();
    let current = true;
    async function refresh() {
      for (const id of wanted.current.filter((other) => !fresh.has(other))) {
        fresh.add(id);
        const roots = await readRoots(client, id, pages);
        if (!current) return;
        setFound((before) => new Map(before).set(id, roots));
      }
      timer = setTimeout(refresh, refreshEvery);
    }
    let timer = setTimeout(refresh);
    const inThread = (item: Item) => item.type === "withheld" || item.thread || item.replies;
    const ends = [
      client.on("messages", (e) => (e.hole || e.items.some(inThread)) && fresh.delete(e.id)),
      client.on("amended", (e) => (e.again || e.items.some(inThread)) && fresh.delete(e.id)),
      client.on("restored", (e) => fresh.delete(e.id)),
    ];
    return () => {
      current = false;
      clearTimeout(timer);
      for (const end of ends) end();
    };
  }, [client, online, pages]);
  return found;
}

/** Returns the threads that the user follows, read or not, by their newest reply. */
export function useMyThreads(filter: ((conversation: Conversation) => boolean) | undefined) {
  const { client } = useLive("list");
  const [steps, setSteps] = useState(1);
  const conversations = client
    .conversations()
    .filter((c) => c.kind !== "channel" && !c.left && (!filter || filter(c)))
    .sort((a, b) => b.active.getTime() - a.active.getTime());
  const ids = conversations.slice(0, steps * step.conversations).map((c) => c.id);
  const found = useRoots(ids, steps * step.pages);
  const all = conversations.flatMap((c) => threadsOf(c, found.get(c.id))).sort((a, b) => b.at - a.at || b.last - a.last);
  const threads = all.slice(0, steps * step.rows);
  const hasMore = threads.length < all.length || ids.length < conversations.length || ids.some((id) => found.get(id)?.more);
  return {
    threads,
    loading: ids.some((id) => !found.has(id)),
    partial: ids.some((id) => found.get(id)?.partial),
    more: hasMore ? () => setSteps(steps + 1) : undefined,
  };
}
