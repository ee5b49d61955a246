import { useEffect, useLayoutEffect, useState } from "preact/hooks";
import type { ConversationId } from "@parleychat/client";
import { phone } from "@parleychat/react/src/base/device.ts";
import { useShowMessage, type MessageLink } from "@parleychat/react/src/state/message-link.ts";
import type { ThreadTarget } from "@parleychat/react/src/base/thread.ts";
import { useOpenThread } from "@parleychat/react/src/state/open-thread.ts";
import type { Route } from "@parleychat/react/src/shell/Panes.tsx";

// The open conversation stands in the address (#id), so that a reload shows it
// again, and the browser's and the phone's way back closes it. On a phone, where the
// details or a thread cover the conversation, the way back closes them first.

/** Entry is what the browser's history keeps of a place: what was opened to come there. */
interface Entry {
  readonly opened?: boolean;
  readonly details?: boolean;
  readonly viewer?: boolean;
  readonly thread?: ThreadTarget | null;
  /** The thread that is open on a wide screen, where it has no entry of its own. */
  readonly beside?: ThreadTarget | null;
}

const here = (): ConversationId | null => /^#([0-9a-f]{32})(\/m?\d+)?$/.exec(location.hash.replaceAll("-", "").toLowerCase())?.[1] ?? null;

const entry = (): Entry => (history.state as Entry | null) ?? {};
const detailsHere = () => here() !== null && !!entry().details;
const threadHere = () => entry().thread ?? entry().beside ?? null;
const page = () => location.origin + location.pathname;

/** Returns the address of a message. */
export const messageLink: MessageLink = (m) => `${page()}#${m.conversation}/m${m.seq}`;

/** A link to a message of this messenger opens in this tab, unless the user asks for another. */
function stayInTab(e: MouseEvent): void {
  const link = (e.target as Element).closest("a");
  if (!link?.href.startsWith(`${page()}#`) || !/^#[0-9a-f]{32}\/m\d+$/.test(link.hash) || e.ctrlKey || e.metaKey || e.shiftKey) return;
  e.preventDefault();
  location.hash = link.hash;
}

/** A notification leads to `#id/root`, and a message's link to `#id/mSEQ`. This opens either, and leaves the conversation's address. */
function useLinks(): void {
  const openThread = useOpenThread();
  const showMessage = useShowMessage();
  useEffect(() => {
    const follow = () => {
      const id = here();
      const [, message, seq] = /\/(m?)(\d+)$/.exec(location.hash) ?? [];
      if (!id || !Number(seq)) return;
      history.replaceState(history.state, "", `#${id}`);
      (message ? showMessage : openThread)(id, Number(seq));
    };
    follow();
    addEventListener("hashchange", follow);
    addEventListener("click", stayInTab);
    return () => { removeEventListener("hashchange", follow); removeEventListener("click", stayInTab); };
  }, [openThread]);
}

/** On a phone, gives the photo viewer or a selection of chats an entry of its own until the returned function is called. */
export function closeOnBack(close: () => void): (() => void) | undefined {
  if (!phone()) return undefined;
  history.pushState({ ...entry(), viewer: true } satisfies Entry, "");
  addEventListener("popstate", close);
  return () => {
    removeEventListener("popstate", close);
    leaveViewer();
  };
}

/** Leaves the entry of a viewer that is closed, as it also is after a reload or Forward. */
function leaveViewer(): void {
  if (entry().viewer) history.back();
}

export function useRoute(): Route {
  useLinks();
  const [open, setOpen] = useState(here);
  const [details, showDetails] = useState(() => phone() && detailsHere());
  const [thread, showThread] = useState(threadHere);
  // An ordinary effect runs after the first paint, and would miss an address that changes before then.
  useLayoutEffect(() => {
    leaveViewer();
    const follow = (e: Event) => {
      if (e.type === "popstate") leaveViewer();
      setOpen(here());
      showThread(threadHere());
      if (phone()) showDetails(detailsHere());
    };
    addEventListener("popstate", follow);
    addEventListener("hashchange", follow);
    return () => { removeEventListener("popstate", follow); removeEventListener("hashchange", follow); };
  }, []);

  const go = (id: ConversationId | null) => {
    if (id === here()) return;
    const now = entry();
    showThread(null);
    if (id === null || phone()) showDetails(false);
    if (id === null) {
      if (now.opened) return history.go(now.details || now.thread ? -2 : -1);
      history.replaceState(null, "", location.pathname);
    } else if (here() === null) {
      history.pushState({ opened: true } satisfies Entry, "", `#${id}`);
    } else {
      history.replaceState({ ...now, details: false, viewer: false, thread: null, beside: null } satisfies Entry, "", `#${id}`);
    }
    setOpen(id);
  };

  const setDetails = (on: boolean) => {
    if (on === details) return;
    if (on && phone()) history.pushState({ ...entry(), details: true } satisfies Entry, "");
    if (!on && entry().details) history.back();
    showDetails(on);
  };

  const setThread = (to: ThreadTarget | null) => {
    const now = entry();
    if (now.thread && to) history.replaceState({ ...now, thread: to } satisfies Entry, "");
    else if (now.thread && thread) history.back();
    else if (to && phone()) history.pushState({ ...now, thread: to } satisfies Entry, "");
    else history.replaceState({ ...now, beside: to } satisfies Entry, "");
    showThread(to);
  };

  return { open, go, details, setDetails, thread, setThread };
}
