import { useEffect, useLayoutEffect, useMemo, useRef, useState, type ReactNode } from "react";
import type { ConversationId, SearchHit } from "@parleychat/client";
import { Announcer, type Notify } from "../messages/Announcer.tsx";
import { isUnread } from "../base/waiting.ts";
import type { ListView } from "../list/ListFilters.tsx";
import { Banner } from "../ui/Banner.tsx";
import { Chat } from "../conversation/Chat.tsx";
import { ConversationList, type DialogName } from "../list/ConversationList.tsx";
import { composing, phone } from "../base/device.ts";
import { Matches } from "../text/highlight.tsx";
import { rich, t } from "../base/i18n.ts";
import { useInvitation } from "../groups/invitation.ts";
import { useLive } from "../state/live.ts";
import { useAttachPreload } from "../attachments/lazy-attach.tsx";
import { Details } from "../conversation/lazy-details.tsx";
import { BackupDialog, DevicesDialog, JoinDialog, NewChatDialog, NewGroupDialog, ProfileDialog } from "../ui/on-demand.tsx";
import { toast, Toasts } from "../ui/Toasts.tsx";
import { useFeatures } from "../state/features.ts";
import { useMayCreate } from "../state/use-may-create.ts";
import { Part } from "../ui/parts.tsx";
import type { UseConversationsOptions } from "../list/use-conversations.ts";
import { threadOf } from "../base/thread.ts";
import { ThreadPanel } from "../conversation/ThreadPanel.tsx";
import { useSidePane, type SidePane } from "./side-pane.ts";

/** Route is the open conversation, and what is shown beside it. */
export interface Route extends SidePane {
  open: ConversationId | null;
  go: (id: ConversationId | null) => void;
}

interface Props {
  route: Route;
  /** The chat is the whole page, so it has the page's landmarks and keyboard shortcuts. */
  wholePage?: boolean;
  /** Renders the menu above the list. */
  menu: (show: (dialog: DialogName) => void, listActions: ReactNode) => ReactNode;
  /** Shown above the hint while no conversation is open. */
  logo: ReactNode;
  notify?: Notify;
  /** Renders just the list, for an app that shows the open conversation itself. */
  listOnly?: boolean;
  filter?: UseConversationsOptions["filter"];
  rowHeight?: number | undefined;
}

/** Panes is the list, the open conversation, and its details. */
export function Panes({ route: { open, go, ...side }, wholePage = false, menu, logo, notify, listOnly = false, filter, rowHeight }: Props) {
  const live = useLive("list", "connection");
  useAttachPreload();
  const { details, setDetails, thread, threads, closeThread } = useSidePane(listOnly ? null : open, side);
  const box = useRef<HTMLDivElement>(null);
  const [code, putAway] = useInvitation();
  const [dialog, setDialog] = useState<DialogName | null>(null);
  const [view, setView] = useState<ListView>("all");
  const search = useRef<HTMLInputElement>(null);
  const [scope, setScope] = useState<{ conversation: ConversationId } | null>(null);
  const offers = useFeatures();
  const mayCreate = useMayCreate();
  const [found, setFound] = useState<SearchHit | undefined>(undefined);
  const hit = found?.conversation === open ? found : undefined;
  const matches = useMemo(() => hit?.ranges.map(([from, to]) => hit.text.slice(from, to)) ?? [], [hit]);
  const conversation = open ? live.client.conversation(open) : undefined;

  useEffect(() => {
    if (!hit) setFound(undefined);
  }, [open]);

  const [narrow, setNarrow] = useState(false);
  useLayoutEffect(() => {
    const watch = new ResizeObserver(() => setNarrow(phone(box.current)));
    watch.observe(box.current!);
    return () => watch.disconnect();
  }, []);

  // A conversation that is gone is closed, once the list is known. One that a backend has just created is fetched first.
  const shown = useRef<ConversationId | null>(null);
  const online = live.client.connection.status === "online";
  useEffect(() => {
    if (conversation) shown.current = open;
    if (!open || conversation || !online) return;
    if (shown.current === open) return go(null);
    let wanted = !listOnly;
    live.client.history(open, { limit: 1 }).catch(() => {
      if (!wanted) return;
      if (live.requestedMessage?.conversation === open) toast(t("This message isn’t available."));
      go(null);
    });
    return () => {
      wanted = false;
    };
  }, [open, !conversation, online]);

  const close = () => go(null);
  const keys = (e: KeyboardEvent) => {
    if (composing(e) || document.querySelector("dialog[open]")) return; // the keys are its own
    if ((e.ctrlKey || e.metaKey) && !e.shiftKey && e.key.toLowerCase() === "k" && search.current) {
      e.preventDefault();
      search.current.focus();
      search.current.select();
    } else if (e.altKey && (e.key === "ArrowDown" || e.key === "ArrowUp")) {
      e.preventDefault();
      const next = neighbour(
        live
          .list()
          .filter((c) => !filter || filter(c))
          .filter((c) => view !== "unread" || c.id === open || isUnread(c))
          .map((c) => c.id),
        open,
        e.key === "ArrowDown" ? 1 : -1,
      );
      if (next) go(next);
    } else if (e.key === "Escape" && !e.defaultPrevented) {
      if (details) setDetails(false);
      else if (thread) closeThread();
      else if (open) close();
    }
  };
  useEffect(() => {
    // On the window, so that the components' own handlers run first.
    const pressed = (e: KeyboardEvent) => {
      if (wholePage || e.composedPath().includes(box.current!)) keys(e);
    };
    addEventListener("keydown", pressed);
    return () => removeEventListener("keydown", pressed);
  });

  // Messages that could not be stored are lost with the page.
  useEffect(() => {
    const ask = (e: BeforeUnloadEvent) => {
      if (live.uploads.volatile) e.preventDefault();
    };
    addEventListener("beforeunload", ask);
    return () => removeEventListener("beforeunload", ask);
  }, [live]);

  const jump = (to: SearchHit | undefined) => {
    if (!to) return setFound(undefined);
    setFound({ ...to });
    if (to.message.threadOnly) live.requestThread(threadOf(to.message));
    else closeThread();
    go(to.conversation);
  }; // a copy, so that a second click jumps again
  const searchOpen = () => {
    setScope({ conversation: open! });
    if (narrow) close();
  };
  const begin = (id: ConversationId) => {
    setDialog(null);
    putAway();
    go(id);
  };
  const App = wholePage ? "main" : "div";
  return (
    <App className="app" ref={box}>
      {wholePage && narrow && open && <h1 className="hidden-text">{t("Conversations")}</h1>}
      <Banner />
      <div className={listOnly ? "panes single" : `panes ${open ? "reading" : ""} ${open && (details || thread) ? "with-details" : ""}`}>
        <ConversationList
          open={open}
          thread={thread}
          go={go}
          search={search}
          scope={scope}
          view={view}
          setView={setView}
          clearScope={() => setScope(null)}
          filter={filter}
          rowHeight={rowHeight}
          jump={jump}
          show={setDialog}
          menu={(listActions) => menu(setDialog, listActions)}
        />
        {listOnly ? null : open && conversation ? (
          <Matches.Provider value={matches}>
            <Chat
              key={open}
              id={open}
              back={narrow ? close : undefined}
              details={details}
              setDetails={setDetails}
              search={offers("search") ? searchOpen : undefined}
              threads={threads}
              hit={hit}
              go={go}
            />
            {thread && <ThreadPanel thread={thread} go={go} close={closeThread} />}
          </Matches.Provider>
        ) : (
          <div className="pane chat">
            {!open && (
              <Part part="Empty" kind="selection" newConversation={mayCreate ? () => setDialog("chat") : undefined}>
                <NothingOpen logo={logo} />
              </Part>
            )}
          </div>
        )}
        {open && conversation && details && (
          <Details key={`details ${open}`} id={open} close={() => setDetails(false)} go={begin} left={close} />
        )}
      </div>
      {!listOnly && <Announcer open={open} notify={notify} />}
      <Toasts />
      {dialog === "chat" && (
        <NewChatDialog close={() => setDialog(null)} go={begin} group={(encrypted) => setDialog(encrypted ? "encrypted group" : "group")} />
      )}
      {(dialog === "group" || dialog === "channel") && <NewGroupDialog kind={dialog} close={() => setDialog(null)} go={begin} />}
      {dialog === "encrypted group" && <NewGroupDialog kind="group" encrypt close={() => setDialog(null)} go={begin} />}
      {code && <JoinDialog key={code} code={code} close={putAway} go={begin} />}
      {dialog === "profile" && <ProfileDialog close={() => setDialog(null)} />}
      {dialog === "devices" && <DevicesDialog close={() => setDialog(null)} />}
      {dialog === "backup" && <BackupDialog close={() => setDialog(null)} />}
    </App>
  );
}

function neighbour(ids: ConversationId[], open: ConversationId | null, step: 1 | -1): ConversationId | undefined {
  const at = open ? ids.indexOf(open) : step > 0 ? -1 : ids.length;
  return ids[Math.min(ids.length - 1, Math.max(0, at + step))];
}

function NothingOpen({ logo }: { logo: ReactNode }) {
  const offers = useFeatures();
  const mayCreate = useMayCreate();
  return (
    <div className="empty nothing-open">
      {logo}
      <h2>{t("Your conversations")}</h2>
      <p>{mayCreate ? t("Select a conversation or start a new one.") : t("Select a conversation.")}</p>
      <p className="hint" hidden={!offers("search")}>
        {rich("{search} to search · {next} for the next conversation", {
          search: (
            <bdi>
              <kbd>{t("Ctrl")}</kbd> <kbd>K</kbd>
            </bdi>
          ),
          next: (
            <bdi>
              <kbd>Alt</kbd> <kbd>↓</kbd>
            </bdi>
          ),
        })}
      </p>
    </div>
  );
}
