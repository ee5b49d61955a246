import { useEffect, useMemo, useRef, useState, type KeyboardEvent, type ReactNode, type RefObject } from "react";
import type { Conversation, ConversationId, SearchHit } from "@parleychat/client";
import { Avatar } from "../ui/Avatar.tsx";
import { inView, ListFilters, type ListView } from "./ListFilters.tsx";
import { ConversationRows } from "./ConversationRows.tsx";
import { composing } from "../base/device.ts";
import { fold, hasWords } from "../base/fold.ts";
import { formatNumber, rich, t } from "../base/i18n.ts";
import { Icon } from "../ui/Icon.tsx";
import { useLive, type Live } from "../state/live.ts";
import { ListActions } from "./ListActions.tsx";
import { useLasting } from "../ui/offline.ts";
import { ChatSelectionBar, MarkAllDialog, MyThreads, SearchResults } from "../ui/on-demand.tsx";
import { RowMenus } from "./RowMenus.tsx";
import { SetUpLine } from "../devices/SetUpLine.tsx";
import { useConversations, type UseConversationsOptions } from "./use-conversations.ts";
import { useFeatures } from "../state/features.ts";
import { useMayCreate } from "../state/use-may-create.ts";
import { Part } from "../ui/parts.tsx";
import type { ThreadTarget } from "../base/thread.ts";
import { isUnread } from "../base/waiting.ts";
import { UnreadThreadsLine } from "../threads/UnreadThreadsLine.tsx";

/** The dialogs that the list and its menu can open. */
export type DialogName = "chat" | "group" | "encrypted group" | "channel" | "profile" | "devices" | "backup";

interface Props {
  open: ConversationId | null;
  thread: ThreadTarget | null;
  go: (id: ConversationId | null) => void;
  search: RefObject<HTMLInputElement | null>;
  /** The conversation to which the search is confined. */
  scope: { readonly conversation: ConversationId } | null;
  clearScope: () => void;
  /** Shows a message that was found, or with undefined stops highlighting it. */
  jump: (hit: SearchHit | undefined) => void;
  filter: UseConversationsOptions["filter"];
  rowHeight: number | undefined;
  view: ListView;
  setView: (view: ListView) => void;
  show: (dialog: DialogName) => void;
  /** Renders the menu, with the items that act on the list. */
  menu: (listActions: ReactNode) => ReactNode;
}

/** How many matching chats are listed at first, and how many each "Show more" adds. */
const [chatsFirst, chatsMore] = [5, 50];

/** ConversationList is the pane of all conversations: the pinned ones, then the newest; or
 * of those in the archive. */
export function ConversationList(props: Props) {
  const { open, thread, go, search, scope, clearScope, jump, filter, rowHeight = 72, setView, show, menu } = props;
  const live = useLive("people");
  const [sought, setSought] = useState("");
  const [inArchive, enterArchive] = useState(false);
  const archive = useConversations({ archived: true, filter }).conversations;
  const archived = inArchive && archive.length > 0;
  const { conversations: all, loading } = useConversations({ archived, filter });
  const rows = useMemo(() => named(sought && !archived ? [...all, ...archive] : all, sought, live), [all, archive, sought, live]);
  const me = live.person(live.client.user);
  const waiting = archive.filter(isUnread).length;
  const within = scope ? live.client.conversation(scope.conversation) : undefined;
  const searching = !!sought || !!within;
  const [chatsMax, setChatsMax] = useState(chatsFirst);
  const chats = within ? [] : rows.slice(0, chatsMax);
  const offers = useFeatures();
  const filters = offers("listFilters") && !archived && !searching && all.length + archive.length > 0;
  const view = filters ? props.view : "all";
  // A chat that the user reads stays among the unread ones until they leave it.
  const stays = useRef<ConversationId>(undefined);
  const filtered = view === "unread" || view === "mentions";
  const kept = (c: Conversation) => inView(view, c) || (c.id === open && c.id === stays.current);
  const shown = filtered ? (view === "mentions" ? [...all, ...archive] : all).filter(kept) : rows;
  stays.current = filtered ? shown.find((c) => c.id === open)?.id : undefined;
  const [selected, select] = useState<readonly ConversationId[]>();
  const toggle = (id: ConversationId) => select((ids = []) => (ids.includes(id) ? ids.filter((other) => other !== id) : [...ids, id]));
  const [markingAll, markAll] = useState(false);
  const bulk = offers("listFilters") && view !== "threads" && !within && all.length > 0;
  const updating = useLasting(live.client.connection.status === "syncing");
  const mayCreate = useMayCreate();
  const opens = (dialog: DialogName, allowed: boolean) => (allowed ? () => show(dialog) : undefined);
  const newConversation = opens("chat", mayCreate);
  const openProfile = opens("profile", offers("profile"));
  const seek = (text: string) => {
    setSought(text);
    setChatsMax(chatsFirst);
    if (!text) jump(undefined);
  };
  const clear = () => {
    seek("");
    clearScope();
  };
  useEffect(() => {
    if (within) search.current?.focus();
  }, [scope, !open]); // a phone shows this pane once the chat is closed

  const searchKeys = (e: KeyboardEvent<HTMLInputElement>) => {
    if (composing(e)) return;
    if (e.key === "Escape" && searching) {
      e.preventDefault();
      clear();
    } else if (e.key === "Enter" && chats[0]) {
      go(chats[0].id);
      seek("");
    } else if (e.key === "Enter" || e.key === "ArrowDown") {
      e.preventDefault();
      e.currentTarget.closest("nav")!.querySelector<HTMLElement>(".conversation, .hit")?.focus();
    }
  };
  const lead = !archived && !searching && (view === "all" || view === "unread") && (
    <>
      {offers("threads") && <UnreadThreadsLine filter={filter} except={thread} go={go} />}
      {archive.length > 0 && view === "all" && (
        <button className="archive-line" onClick={() => enterArchive(true)}>
          <Icon name="archive" />
          <span>{t("Archive#noun")}</span>
          {waiting > 0 && (
            <span className="badge quiet">
              {formatNumber(waiting)}
              <span className="hidden-text"> {t("with unread messages")}</span>
            </span>
          )}
        </button>
      )}
    </>
  );
  const listed = (conversations: readonly Conversation[]) => (
    <RowMenus select={bulk && !selected ? toggle : undefined}>
      <ConversationRows
        key={`${archived} ${view}`}
        rows={conversations}
        open={open}
        go={selected ? toggle : go}
        selected={selected}
        live={live}
        height={rowHeight}
        mentions={view === "mentions"}
        lead={lead}
      />
    </RowMenus>
  );
  const bar = (
    <div className="bar">
      {archived && (
        <button className="icon-button" aria-label={t("Back to all chats")} onClick={() => enterArchive(false)}>
          <Icon name="back" />
        </button>
      )}
      {!archived && openProfile && (
        <button className="own-profile" onClick={openProfile}>
          <span className="hidden-text">{t("Your profile")}</span>
          <Avatar id={me.user} name={me.name} picture={me.picture} size="medium" />
        </button>
      )}
      <h1 className="grow one-line">{archived ? t("Archive#noun") : t("Chats")}</h1>
      <div className="actions">
        {newConversation && (
          <button className="icon-button" aria-label={t("New conversation")} onClick={newConversation}>
            <Icon name="pencil" />
          </button>
        )}
        {menu(bulk && <ListActions shown={shown} select={() => select([])} markAll={() => markAll(true)} />)}
      </div>
    </div>
  );
  return (
    <nav className="pane list" aria-label={t("Conversations")}>
      {selected ? (
        <ChatSelectionBar selected={selected} shown={shown} select={select} close={() => select(undefined)} />
      ) : archived ? (
        bar
      ) : (
        <Part
          part="ListHeader"
          newConversation={newConversation}
          newGroup={opens("group", mayCreate)}
          openProfile={openProfile}
          openDevices={opens("devices", live.canEncrypt)}
          openBackup={opens("backup", live.canEncrypt)}
        >
          {bar}
        </Part>
      )}
      {offers("search") && (
        <div className="search" role="search">
          <Icon name="search" />
          <input
            ref={search}
            type="search"
            placeholder={t("Search")}
            aria-label={t("Search conversations")}
            autoComplete="off"
            dir="auto"
            value={sought}
            onChange={(e) => seek(e.currentTarget.value)}
            onKeyDown={searchKeys}
          />
          {searching && (
            <button
              className="icon-button"
              aria-label={t("Clear search")}
              onClick={() => {
                clear();
                search.current?.focus();
              }}
            >
              <Icon name="close" />
            </button>
          )}
        </div>
      )}
      {within && (
        <div className="search-scope" role="group" aria-label={t("Search in")}>
          <button aria-pressed={false} onClick={clearScope}>
            {t("All chats")}
          </button>
          <button className="one-line" aria-pressed>
            {rich("In {name}", { name: <bdi>{live.face(within).name}</bdi> })}
          </button>
        </div>
      )}
      {filters && <ListFilters view={view} setView={setView} />}
      <SetUpLine />
      {shown.length === 0 && lead}
      {searching ? (
        <section className="hits" aria-label={t("Search results")} onKeyDownCapture={moveInResults}>
          {chats.length > 0 && (
            <>
              <h2>{t("Conversations")}</h2>
              {listed(chats)}
              {rows.length > chats.length && (
                <button className="button plain small" onClick={() => setChatsMax(chatsMax + chatsMore)}>
                  {t("Show more")}
                </button>
              )}
            </>
          )}
          <SearchResults
            query={sought}
            conversation={within?.id}
            filter={filter}
            foundChats={chats.length > 0}
            go={go}
            jump={jump}
            close={clearScope}
          />
        </section>
      ) : loading ? (
        <Skeleton />
      ) : view === "threads" ? (
        <MyThreads filter={filter} current={thread} go={go} keys={moveInResults} close={() => setView("all")} />
      ) : filtered ? (
        shown.length > 0 ? (
          listed(shown)
        ) : (
          <p className="empty" role="status">
            {view === "unread" ? t("No unread chats") : t("No unread mentions")}
          </p>
        )
      ) : rows.length === 0 ? (
        <Nothing title={archive.length > 0 ? t("All chats are archived") : t("No conversations yet")} newConversation={newConversation} />
      ) : (
        listed(rows)
      )}
      <div className="updating" aria-live="polite">
        {updating && (
          <>
            <span className="spinner" />
            {t("Updating…")}
          </>
        )}
      </div>
      {markingAll && <MarkAllDialog conversations={shown} close={() => markAll(false)} />}
    </nav>
  );
}

/** The arrow keys move through chats, people and messages as one list. */
function moveInResults(e: KeyboardEvent<HTMLElement>): void {
  const step = { ArrowDown: 1, ArrowUp: -1 }[e.key];
  const results = [...e.currentTarget.closest("nav")!.querySelectorAll<HTMLElement>(".search input, .conversation, .hit")];
  const at = results.indexOf(e.target as HTMLElement);
  if (!step || e.altKey || at < 0) return;
  e.preventDefault();
  e.stopPropagation();
  results[at + step]?.focus();
}

function named(all: readonly Conversation[], sought: string, live: Live): readonly Conversation[] {
  const words = fold(sought);
  if (!words) return all;
  return all.filter((c) => {
    const face = live.face(c);
    return hasWords(face.name, words) || (!face.group && fold(face.id).includes(words));
  });
}

function Skeleton() {
  return (
    <div role="status" aria-label={t("Loading conversations")}>
      {[...Array(9).keys()].map((i) => (
        <div className="skeleton-row" key={i}>
          <div className="skeleton round" />
          <div className="two">
            <div className="skeleton" />
            <div className="skeleton" />
          </div>
        </div>
      ))}
    </div>
  );
}

function Nothing({ title, newConversation }: { title: string; newConversation: (() => void) | undefined }) {
  return (
    <Part part="Empty" kind="conversations" newConversation={newConversation}>
      <div className="empty">
        <Icon name="chat" />
        <h2>{title}</h2>
        {newConversation && (
          <>
            <p>{t("Message someone or create a group.")}</p>
            <button className="button primary" onClick={newConversation}>
              {t("New conversation")}
            </button>
          </>
        )}
      </div>
    </Part>
  );
}
