import { useState, type SyntheticEvent } from "react";
import type { ConversationId, MediaId } from "@parleychat/client";
import { Icon } from "../ui/Icon.tsx";
import type { Live } from "../state/live.ts";
import { attempt } from "../ui/Toasts.tsx";

interface Props {
  live: Live;
  id: ConversationId;
  media: MediaId;
  url: string;
  name: string;
  label: string;
}

/** Download is a link to a file. On a page that is open for hours its address is no longer good:
 * who follows it then gets another one. */
export function Download({ live, id, media, url, name, label }: Props) {
  async function follow(e: SyntheticEvent) {
    if (!live.files.isOld(media)) return;
    e.preventDefault();
    const link = e.currentTarget as HTMLAnchorElement;
    live.files.expired(media);
    const fresh = await live.files.url(id, media).catch(() => "");
    if (!fresh) return;
    link.href = named(fresh, name);
    link.click(); // which is not old now
  }
  if (live.client.conversation(id)?.encrypted) return <EncryptedDownload {...{ live, id, media, name, label }} />;
  return <a className="icon-button" href={named(url, name)} download={name} target="_blank" rel="noopener" aria-label={label} onClick={follow}><Icon name="download" /></a>;
}

/** EncryptedDownload fetches and decrypts a file at the click, and saves it without sending its name to the server. */
function EncryptedDownload({ live, id, media, name, label }: Omit<Props, "url">) {
  const [busy, setBusy] = useState(false);
  async function save() {
    if (busy) return;
    setBusy(true);
    await attempt(live.client.url(id, media).then((href) => Object.assign(document.createElement("a"), { href, download: name, target: "_blank", rel: "noopener" }).click()));
    setBusy(false);
  }
  return <button className="icon-button" aria-label={label} aria-busy={busy} onClick={save}>{busy ? <span className="spinner" /> : <Icon name="download" />}</button>;
}

/** named asks the server to send the file name: browsers ignore `download` after a redirect to another origin. */
const named = (url: string, name: string): string => (url.startsWith("blob:") ? url : `${url}?${new URLSearchParams({ name })}`);
