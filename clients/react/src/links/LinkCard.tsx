import { useState } from "react";
import type { LinkPreview } from "@parleychat/client";
import { linkImageUrl } from "./link-texts.ts";

/** LinkCard shows a preview, and fetches nothing. The host is never cut off, because the sender can forge the rest. */
export function LinkCard({ link }: { link: LinkPreview }) {
  const [broken, setBroken] = useState("");
  const image = linkImageUrl(link);
  return (
    <a className="link-card" href={link.url} target="_blank" rel="noopener noreferrer">
      <span className="link-text">
        <bdi className="link-site" dir="ltr">
          {link.host}
        </bdi>
        {link.title && <bdi className="link-title">{link.title}</bdi>}
        {link.description && <bdi className="link-description">{link.description}</bdi>}
      </span>
      {image && image !== broken && <img src={image} alt="" onError={() => setBroken(image)} />}
    </a>
  );
}
