import { useEffect, useState } from "react";
import { picture as pictureOf } from "../base/links.ts";
import { useLive } from "../state/live.ts";

/** usePicture is the URL of a picture. That of an uploaded one comes from the server. */
export function usePicture(picture = ""): string | null {
  const uploaded = picture.startsWith("media:");
  const live = useLive(...(uploaded ? ["connection"] : [])); // the login screen has none, and no pictures
  const online = uploaded && live.client.connection.status === "online";
  const [found, setFound] = useState({ picture: "", url: "" });
  useEffect(() => {
    if (!uploaded) return;
    let stale = false;
    live.client.pictureUrl(picture).then(
      (url) => {
        if (!stale) setFound({ picture, url });
      },
      () => undefined,
    ); // the initials remain
    return () => {
      stale = true;
    };
  }, [picture, online]);
  return uploaded && found.picture === picture ? found.url : pictureOf(picture);
}
