import { useEffect, useState } from "preact/hooks";

/** The screen is in the URL's fragment, as in #users?id=ann. */
export interface Route {
  screen: string;
  params: URLSearchParams;
}

function current(): Route {
  const [, screen = "", search = ""] = /^#?([^?]*)(.*)$/.exec(location.hash) ?? [];
  return { screen, params: new URLSearchParams(search) };
}

export function useRoute(): Route {
  const [route, setRoute] = useState(current);
  useEffect(() => {
    const update = () => setRoute(current());
    update();
    addEventListener("hashchange", update);
    return () => removeEventListener("hashchange", update);
  }, []);
  return route;
}

/** Returns the link to a screen, without the empty parameters. */
export function link(screen: string, params: Record<string, string | number | undefined> = {}): string {
  const search = new URLSearchParams(
    Object.entries(params)
      .filter(([, v]) => v !== undefined && v !== "")
      .map(([name, v]) => [name, String(v)]),
  );
  return search.size > 0 ? `#${screen}?${search}` : `#${screen}`;
}

export function go(to: string): void {
  location.hash = to;
}
