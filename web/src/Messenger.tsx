import { useEffect, useMemo, useRef, useState } from "preact/hooks";
import type { ConversationId, SearchHit } from "@parleychat/client";
import { Announcer } from "./Announcer.tsx";
import { Banner } from "./Banner.tsx";
import { Chat } from "./Chat.tsx";
import { ConversationList, type SearchScope } from "./ConversationList.tsx";
import { Details } from "./Details.tsx";
import { composing, phone } from "./device.ts";
import { Matches } from "./highlight.tsx";
import icon from "./icon.svg";
import { JoinDialog } from "./JoinDialog.tsx";
import { useLive } from "./live.ts";
import { LogoutDialog } from "./LogoutDialog.tsx";
import type { Login } from "./login.ts";
import { NewChatDialog } from "./NewChatDialog.tsx";
import { NewGroupDialog } from "./NewGroupDialog.tsx";
import { BackupDialog, DevicesDialog, NotificationsDialog, ProfileDialog } from "./on-demand.tsx";
import { useInvitation, useRoute } from "./route.ts";
import { Toasts } from "./Toasts.tsx";

export type DialogName = "chat" | "group" | "encrypted group" | "channel" | "profile" | "devices" | "backup" | "notifications" | "logout";

/** Messenger is the list, the open conversation, and its details. */
export function Messenger({ login, logOut }: { login: Login; logOut: (force: boolean) => Promise<void> }) {
  const live = useLive("list");
  const { open, go, details, setDetails } = useRoute();
  const [code, putAway] = useInvitation();
  const [dialog, setDialog] = useState<DialogName | null>(null);
  const search = useRef<HTMLInputElement>(null);
  const [scope, setScope] = useState<SearchScope>("chats");
  const [found, setFound] = useState<SearchHit | undefined>(undefined);
  const hit = found?.conversation === open ? found : undefined;
  const matches = useMemo(() => hit?.ranges.map(([from, to]) => hit.text.slice(from, to)) ?? [], [hit]);
  const conversation = open ? live.client.conversation(open) : undefined;

  useEffect(() => { live.client.watch(open ? [open] : []); }, [live, open]);
  useEffect(() => { if (!hit || scope === "chats") setFound(undefined); }, [open, scope]);

  // A conversation that is gone is closed, once the list is known.
  const online = live.client.connection.status === "online";
  useEffect(() => { if (open && !conversation && online) go(null); }, [open, !conversation, online]);

  const close = () => go(null);
  const keys = (e: KeyboardEvent) => {
    if (composing(e) || document.querySelector("dialog[open]")) return; // the keys are its own
    if ((e.ctrlKey || e.metaKey) && !e.shiftKey && e.key.toLowerCase() === "k") {
      e.preventDefault();
      search.current?.focus();
      search.current?.select();
    } else if (e.altKey && (e.key === "ArrowDown" || e.key === "ArrowUp")) {
      e.preventDefault();
      const next = neighbour(live.list().map((c) => c.id), open, e.key === "ArrowDown" ? 1 : -1);
      if (next) go(next);
    } else if (e.key === "Escape" && !e.defaultPrevented) {
      if (details) setDetails(false);
      else if (open) close();
    }
  };
  useEffect(() => {
    addEventListener("keydown", keys);
    return () => removeEventListener("keydown", keys);
  });

  // Uploads that could not be stored are lost with the page.
  useEffect(() => {
    const ask = (e: BeforeUnloadEvent) => { if (live.uploads.volatile) e.preventDefault(); };
    addEventListener("beforeunload", ask);
    return () => removeEventListener("beforeunload", ask);
  }, [live]);

  const jump = (to: SearchHit) => { setFound({ ...to }); go(to.conversation); }; // a copy, so that a second click jumps again
  const searchOpen = () => {
    setScope({ conversation: open! });
    if (phone()) close();
  };
  const begin = (id: ConversationId) => { setDialog(null); putAway(); go(id); };
  return (
    <div class="app">
      <Banner />
      <div class={`panes ${open ? "reading" : ""} ${open && details ? "with-details" : ""}`}>
        <ConversationList open={open} go={go} search={search} scope={scope} setScope={setScope} jump={jump} show={setDialog} login={login} />
        {open && conversation
          ? (
            <Matches.Provider value={matches}>
              <Chat key={open} id={open} back={close} details={details} setDetails={setDetails} search={searchOpen} hit={hit} />
            </Matches.Provider>
          )
          : <main class="pane chat">{!open && <NothingOpen />}</main>}
        {open && conversation && details && <Details key={`details ${open}`} id={open} close={() => setDetails(false)} go={begin} left={close} />}
      </div>
      <Announcer open={open} />
      <Toasts />
      {dialog === "chat" && <NewChatDialog close={() => setDialog(null)} go={begin} group={(encrypted) => setDialog(encrypted ? "encrypted group" : "group")} />}
      {(dialog === "group" || dialog === "channel") && <NewGroupDialog kind={dialog} close={() => setDialog(null)} go={begin} />}
      {dialog === "encrypted group" && <NewGroupDialog kind="group" encrypt close={() => setDialog(null)} go={begin} />}
      {code && <JoinDialog key={code} code={code} close={putAway} go={begin} />}
      {dialog === "profile" && <ProfileDialog close={() => setDialog(null)} />}
      {dialog === "devices" && <DevicesDialog close={() => setDialog(null)} />}
      {dialog === "backup" && <BackupDialog close={() => setDialog(null)} />}
      {dialog === "notifications" && <NotificationsDialog close={() => setDialog(null)} />}
      {dialog === "logout" && <LogoutDialog close={() => setDialog(null)} logOut={logOut} />}
    </div>
  );
}

function neighbour(ids: ConversationId[], open: ConversationId | null, step: 1 | -1): ConversationId | undefined {
  const at = open ? ids.indexOf(open) : step > 0 ? -1 : ids.length;
  return ids[Math.min(ids.length - 1, Math.max(0, at + step))];
}

function NothingOpen() {
  return (
    <div class="empty nothing-open">
      <img src={icon} alt="" />
      <h2>Your conversations</h2>
      <p>Select a conversation or start a new one.</p>
      <p class="hint"><kbd>Ctrl</kbd> <kbd>K</kbd> to search · <kbd>Alt</kbd> <kbd>↓</kbd> for the next conversation</p>
    </div>
  );
}
