// On a development server, a second tab is usually opened to log in as a second user.
import { kept, tabKept } from "@parleychat/react/src/base/kept.ts";
import { keyOf, type Login } from "./login.ts";

const lockOf = (key: string) => `parley-demo-tab.${key}`;

/** markTab shows other tabs that a demo user is logged in here, until the returned function is called or the tab closes. */
export function markTab(login: Login | null): (() => void) | undefined {
  if (!login || !("demo" in login) || !navigator.locks) return undefined;
  let release: (() => void) | undefined;
  const released = new Promise<void>((resolve) => {
    release = resolve;
  });
  navigator.locks.request(lockOf(keyOf(login)), { mode: "shared" }, () => released).catch(() => undefined);
  return release;
}

/**
 * skipOpenDemoUser starts a new tab at the login screen if the browser's last user is a demo user with an open tab.
 * A link to a conversation or an invitation still opens as that user.
 */
export async function skipOpenDemoUser(): Promise<void> {
  const last = kept.get("login");
  if (!last || location.hash || tabKept.get("login") !== null) return;
  const locks = await navigator.locks?.query().catch(() => undefined);
  if (locks?.held?.some((lock) => lock.name === lockOf(last))) tabKept.set("login", "");
}
