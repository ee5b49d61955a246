import { useEffect, useState } from "react";

/** linkOf is the address by which an invitation is followed. */
export const linkOf = (code: string): string => `${location.origin}${location.pathname}${location.search}#join-${encodeURIComponent(code)}`;

/** useInvitation is the code in the address, until it is put away. */
export function useInvitation(): [string | null, () => void] {
  const [code, set] = useState(invitation);
  useEffect(() => {
    const follow = () => set(invitation());
    addEventListener("hashchange", follow);
    return () => removeEventListener("hashchange", follow);
  }, []);
  return [
    code,
    () => {
      if (invitation()) history.replaceState(null, "", location.pathname + location.search);
      set(null);
    },
  ];
}

function invitation(): string | null {
  const code = /^#join-(.+)$/.exec(location.hash)?.[1];
  try {
    return code ? decodeURIComponent(code) : null;
  } catch {
    return null; // no address of ours
  }
}
