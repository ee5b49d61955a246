import { useEffect, useState } from "react";
import { hueOf, initials } from "../base/format.ts";
import { Icon } from "./Icon.tsx";
import { picture as pictureOf } from "../base/links.ts";
import { useLive } from "../state/live.ts";
import { Part } from "./parts.tsx";

interface Props {
  /** What the colour is made of: it stays when the name changes. */
  id: string;
  name: string;
  picture?: string | undefined;
  group?: boolean;
  online?: boolean;
  size?: "small" | "medium" | "huge";
}

/** Avatar is a person's or a group's round: the picture, or the first letters in a
 * colour of its own. It says nothing to screen readers: the name stands beside it. */
export function Avatar({ id, name, picture, group, online, size }: Props) {
  const [broken, setBroken] = useState("");
  const src = usePicture(picture);
  return (
    <Part part="Avatar" id={id} name={name} picture={src ?? ""}>
      <span className={`avatar hue-${hueOf(id)} ${size ?? ""}`} aria-hidden="true">
        {initials(name) || <Icon name={group ? "people" : "person"} />}
        {src && src !== broken && <img className="face" src={src} alt="" loading="lazy" decoding="async" onError={() => setBroken(src)} />}
        {online && <span className="online" />}
      </span>
    </Part>
  );
}

/** usePicture is the URL of a picture. That of an uploaded one comes from the server. */
function usePicture(picture = ""): string | null {
  const uploaded = picture.startsWith("media:");
  const live = useLive(...(uploaded ? ["connection"] : [])); // the login screen has none, and no pictures
  const online = uploaded && live.client.connection.status === "online";
  const [found, setFound] = useState({ picture: "", url: "" });
  useEffect(() => {
    if (!uploaded) return;
    let stale = false;
    live.client.pictureUrl(picture).then((url) => { if (!stale) setFound({ picture, url }); }, () => undefined); // the initials remain
    return () => { stale = true; };
  }, [picture, online]);
  return uploaded && found.picture === picture ? found.url : pictureOf(picture);
}
