import type { ConversationId, MediaId } from "@parleychat/client";
import { Icon } from "./Icon.tsx";
import type { Live } from "./live.ts";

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
  async function follow(e: Event) {
    if (!live.files.isOld(media)) return;
    e.preventDefault();
    const link = e.currentTarget as HTMLAnchorElement;
    live.files.expired(media);
    const fresh = await live.files.url(id, media).catch(() => "");
    if (!fresh) return;
    link.href = named(fresh, name);
    link.click(); // which is not old now
  }
  return <a class="icon-button" href={named(url, name)} download={name} target="_blank" rel="noopener" aria-label={label} onClick={follow}><Icon name="download" /></a>;
}

/** named asks the server to send the file name: browsers ignore `download` after a redirect to another origin. */
const named = (url: string, name: string): string => (url.startsWith("blob:") ? url : `${url}?${new URLSearchParams({ name })}`);
