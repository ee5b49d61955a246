// The server's fetcher of link previews.
import { addressOf } from "../address.js";
import type { LinkDetails } from "../link-api.js";
import type { Core } from "./core.js";

const ROUTE = "/v1/link-previews";
/** The server gives up on a page after 5 seconds. */
const answerWait = 15_000;

/** Posts JSON with a bearer token, and resolves with the response's body if its status is 200. */
export type Post = (url: string, token: string, json: string, signal: AbortSignal) => Promise<string | undefined>;

const postByFetch: Post = async (url, token, body, signal) => {
  const headers = { Authorization: `Bearer ${token}`, "Content-Type": "application/json" };
  const response = await fetch(url, { method: "POST", headers, body, signal, redirect: "error" });
  const text = await response.text();
  return response.status === 200 ? text : undefined;
};

/** Has the server fetch a page, if it is connected and offers that. */
export async function fetchLink({ session, o }: Core, url: string): Promise<LinkDetails | undefined> {
  if (!session?.welcome.features.includes("link_previews")) return undefined;
  const address = await (o.hooks?.resolve(ROUTE) ?? addressOf(ROUTE, o.url));
  const abort = new AbortController();
  const timer = setTimeout(() => abort.abort(), answerWait);
  try {
    const json = await (o.hooks?.post ?? postByFetch)(address, session.o.token, JSON.stringify({ url }), abort.signal);
    return json ? (JSON.parse(json) as LinkDetails) : undefined;
  } finally {
    clearTimeout(timer);
  }
}
