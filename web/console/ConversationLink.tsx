import { useEffect, useState } from "preact/hooks";
import { ApiError, path, useApi } from "./api.ts";
import { titleOf } from "./format.ts";
import { link } from "./route.ts";
import type { Conversation } from "./types.ts";

/** A conversation by its title. The links of a screen share `titles`, so each is requested once. */
export function ConversationLink({ id, titles }: { id: string; titles: Map<string, Promise<string>> }) {
  const api = useApi();
  const [title, setTitle] = useState("");
  useEffect(() => {
    const unknown = (e: unknown) => (e instanceof ApiError && e.code === "not_member" ? "Deleted conversation" : "Conversation");
    const loading = titles.get(id) ?? api.get<Conversation>(path`/conversations/${id}`).then(titleOf, unknown);
    titles.set(id, loading);
    void loading.then(setTitle);
  }, [api, id, titles]);
  return <a href={link("conversations", { id })}>{title ? <bdi>{title}</bdi> : <span class="loading">…</span>}</a>;
}
