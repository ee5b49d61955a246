import { useEffect, useState } from "preact/hooks";
import { path, useApi } from "./api.ts";
import type { Content } from "./types.ts";

const viewable: Partial<Record<Content["kind"], string>> = { image: "photo", video: "video", audio: "audio" };

interface Props {
  conversation: string;
  message: Content;
  index: number;
  /** Loads the image at once, and blurs it until it is clicked. The sender's thumbnail is not used: it can show something else. */
  blurred?: boolean;
}

export function Attachment({ conversation, message, index, blurred }: Props) {
  const api = useApi();
  const [url, setUrl] = useState("");
  const [shown, setShown] = useState(false);
  const [error, setError] = useState("");
  const { media = [], seq, kind } = message;
  const target = path`/conversations/${conversation}/media/${media[index]!}`;
  const position = media.length > 1 ? ` ${index + 1}` : "";
  const fail = (e: Error) => setError(e.message);

  async function load() {
    setError("");
    const signed = await api.signedUrl(target);
    signed.searchParams.set("relay", ""); // the page's policy would stop a redirect to an object store
    setUrl(signed.href);
  }
  useEffect(() => {
    if (blurred) load().catch(fail);
  }, [target, blurred]);

  function toggle() {
    if (!shown && !(blurred && url)) load().catch(fail);
    if (shown && !blurred) setUrl("");
    setShown(!shown);
  }

  function undisplayable() {
    setUrl("");
    setShown(false);
    setError("The browser cannot show this file. You can download it.");
  }

  async function download() {
    setError("");
    const signed = await api.signedUrl(target);
    const name = message.files?.[index]?.name;
    if (name) signed.searchParams.set("name", name.slice(0, 255));
    // A redirect to an object store would otherwise replace this page, which holds the key.
    Object.assign(document.createElement("a"), { href: signed.href, download: "", target: "_blank", rel: "noopener noreferrer" }).click();
  }

  return (
    <div class="attachment">
      {url && kind === "image" && (
        <div class={shown ? "photo" : "photo blurred"} onClick={toggle}>
          <img src={url} alt={shown ? "Photo" : "Blurred photo"} draggable={false} onError={undisplayable} />
        </div>
      )}
      {url && shown && kind === "video" && <video src={url} controls onError={undisplayable} />}
      {url && shown && kind === "audio" && <audio src={url} controls onError={undisplayable} />}
      <div class="buttons">
        {viewable[kind] && (
          <button onClick={toggle}>
            {`${shown ? "Hide" : "Show"} ${viewable[kind]}${position}`}
            <span class="hidden-text"> from message {seq}</span>
          </button>
        )}
        <button onClick={() => download().catch(fail)}>
          Download{position && ` file${position}`}
          <span class="hidden-text"> from message {seq}</span>
        </button>
      </div>
      {error && (
        <p class="notice bad" role="alert">
          {error}
        </p>
      )}
    </div>
  );
}
