import { useState } from "preact/hooks";
import { path, useApi } from "./api.ts";
import { contentOf } from "./format.ts";
import type { Message } from "./types.ts";

/** A button for each attachment of a message. Nothing is fetched before a click. */
export function Downloads({ conversation, message }: { conversation: string; message: Message }) {
  const api = useApi();
  const [error, setError] = useState("");
  const { media = [], seq } = message;

  async function download(id: string, name: unknown) {
    setError("");
    const ticket = await api.get<{ url: string }>(path`/conversations/${conversation}/media/${id}`);
    const url = new URL(`..${ticket.url}`, location.href); // a proxy may add a prefix
    if (typeof name === "string") url.searchParams.set("name", name.slice(0, 255));
    // A redirect to an object store would otherwise replace this page, which holds the key.
    Object.assign(document.createElement("a"), { href: url.href, download: "", target: "_blank", rel: "noopener noreferrer" }).click();
  }

  return (
    <>
      <div class="buttons downloads">
        {media.map((id, i) => (
          <button key={id} onClick={() => download(id, contentOf(message).names?.[i]).catch((e: Error) => setError(e.message))}>
            Download{media.length > 1 && ` file ${i + 1}`}
            <span class="hidden-text"> from message {seq}</span>
          </button>
        ))}
      </div>
      {error && (
        <p class="notice bad" role="alert">
          {error}
        </p>
      )}
    </>
  );
}
