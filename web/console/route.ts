import { useEffect, useState } from "preact/hooks";

/** The screen is in the URL's fragment, as in #users?id=ann. */
export interface Route {
  screen: string;
  params: URLSearchParams;
}

/** Marks the history's entry with the tenant. One of another tenant loses its parameters, which would name somebody else here. */
function current(tenant?: string): Route {
  const [, screen = "", search = ""] = /^#?([^?]*)(.*)$/.exec(location.hash) ?? [];
  const marked = (history.state as { tenant?: string } | null)?.tenant;
  const foreign = marked !== undefined && marked !== tenant;
  if (marked !== tenant) history.replaceState({ tenant }, "", foreign ? link(screen) : undefined);
  return { screen, params: new URLSearchParams(foreign ? "" : search) };
}

/** `tenant` is that of a key for all tenants. */
export function useRoute(tenant?: string): Route {
  const [route, setRoute] = useState(() => current(tenant));
  useEffect(() => {
    const update = () => setRoute(current(tenant));
    update();
    addEventListener("hashchange", update);
    return () => removeEventListener("hashchange", update);
  }, [tenant]);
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
