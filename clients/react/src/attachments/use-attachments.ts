import { useEffect, useRef, useState } from "react";
import type { Client, ConversationId, Item, Kind, Message, SearchCursor, SearchSkipped } from "@parleychat/client";
import { amended } from "../base/amended.ts";
import { followFound } from "../base/follow-found.ts";
import { sentAt } from "../base/format.ts";
import { fileKinds } from "../uploads/attached.ts";
import { useLive } from "../state/live.ts";

/** How many files the gallery adds at a time. */
export const pageSize = 24;

/** Reads the next messages with attachments. */
type Read = (signal: AbortSignal) => Promise<Found>;

interface Found {
  readonly messages: readonly Message[];
  readonly next: Read | undefined;
  readonly skipped?: SearchSkipped;
}

const hasFiles = (i: Item): i is Message => i.type === "message" && !i.deleted && fileKinds.has(i.kind);

function fromSearch(client: Client, id: ConversationId, kinds: readonly Kind[], archive: boolean, cursor?: SearchCursor): Read {
  return async (signal) => {
    const page = await client.search("", { conversation: id, kinds, archive, cursor, signal, limit: pageSize, eager: true });
    const next = page.cursor && fromSearch(client, id, kinds, archive, page.cursor);
    return { messages: page.hits.map((hit) => hit.message), next, skipped: page.skipped };
  };
}

const merged = (...all: Message[]) =>
  [...new Map(all.map((m) => [m.seq, m])).values()].sort((a, b) => sentAt(b) - sentAt(a) || b.seq - a.seq);

/** Finds a conversation's messages with files of some kinds, newest first, for as long as `wanted` asks for more. */
export function useAttachments(id: ConversationId, kinds: readonly Kind[], wanted: (messages: readonly Message[]) => boolean) {
  const { client } = useLive("connection");
  const [found, setFound] = useState<Found>(() => ({ messages: [], next: fromSearch(client, id, kinds, false) }));
  const [failed, setFailed] = useState(false);
  const { messages, next, skipped } = found;
  const reading = !!next && !failed && wanted(messages);
  const online = client.connection.status === "online";
  const withArchive = useRef(false);
  const restart = (archive: boolean) => {
    withArchive.current = archive;
    setFound((now) => ({ messages: now.messages, next: fromSearch(client, id, kinds, archive) }));
  };
  const retry = () => {
    setFailed(false);
    if (skipped?.offline || skipped?.unavailable) restart(withArchive.current);
  };

  const shown = useRef(messages);
  shown.current = messages;
  useEffect(() => {
    const current = () => shown.current;
    return followFound(client, current, (changed, items) => {
      if (changed === id) setFound((now) => ({ ...now, messages: amended(now.messages, items) }));
    });
  }, [client, id]);

  useEffect(() => {
    return client.on("messages", (e) => {
      if (e.id !== id) return;
      const arrived = e.items.filter(hasFiles);
      // The messages that the device has skipped can have files too.
      if (e.hole) setFound({ messages: arrived, next: fromSearch(client, id, kinds, withArchive.current) });
      else if (arrived.length > 0) setFound((now) => ({ ...now, messages: merged(...now.messages, ...arrived) }));
    });
  }, [client, id]);

  useEffect(() => {
    if (online) retry();
  }, [online]);

  useEffect(() => {
    if (!reading) return;
    const stop = new AbortController();
    next(stop.signal).then(
      (page) => stop.signal.aborted || setFound((now) => ({ ...page, messages: merged(...now.messages, ...page.messages) })),
      () => stop.signal.aborted || setFailed(true),
    );
    return () => stop.abort();
  }, [reading, next]);

  return {
    messages,
    reading,
    ended: !next,
    lacksEncrypted: !!skipped?.encrypted.length,
    /** Set if some messages could not be read. */
    retry: failed || skipped?.offline || skipped?.unavailable ? retry : undefined,
    /** Set at the end, if the server's archive has older messages. */
    readArchive: !next && skipped?.archive ? () => restart(true) : undefined,
  };
}
