import { createContext } from "preact";
import { useContext, useEffect, useState } from "preact/hooks";
import { path, useApi } from "./api.ts";
import { useProfile } from "./people.ts";

/** Whether to load pictures from other sites. A user chooses that site, and it sees the moderator's IP address. */
export const ExternalPictures = createContext(false);

/** A user's picture, or their initials. It always stands beside their name, so screen readers skip it. */
export function Avatar({ user }: { user: string }) {
  const api = useApi();
  const external = useContext(ExternalPictures);
  const { name = "", picture = "" } = useProfile(user) ?? {};
  const [url, setUrl] = useState("");
  useEffect(() => {
    setUrl(external && picture.startsWith("https://") ? picture : "");
    const media = /^media:([\da-f-]{36})$/i.exec(picture)?.[1];
    if (!media) return;
    let stopped = false;
    api.signedUrl(path`/pictures/${media}`).then(
      (signed) => stopped || setUrl(signed.href),
      () => undefined, // the initials stay
    );
    return () => {
      stopped = true;
    };
  }, [api, picture, external]);
  if (url) return <img class="avatar" src={url} alt="" referrerpolicy="no-referrer" onError={() => setUrl("")} />;
  const initials = name.split(" ", 2).map(([first]) => first);
  return <span class="avatar" aria-hidden="true" data-initials={initials.join("")} />;
}
