import { useEffect, useMemo, useState, type ReactNode, type RefObject } from "react";
import type { Conversation, ConversationId, SearchHit } from "@parleychat/client";
import { Avatar } from "../ui/Avatar.tsx";
import { ConversationRows } from "./ConversationRows.tsx";
import { composing } from "../base/device.ts";
import { fold } from "../base/fold.ts";
import { formatNumber, rich, t } from "../base/i18n.ts";
import { Icon } from "../ui/Icon.tsx";
import { useLive, type Live } from "../state/live.ts";
import { MessageSearch } from "../ui/on-demand.tsx";
import { RowMenus } from "./RowMenus.tsx";
import { SetUpLine } from "../devices/SetUpLine.tsx";
import { useConversations } from "./use-conversations.ts";

/** The dialogs that the list and its menu can open. */
export type DialogName = "chat" | "group" | "encrypted group" | "channel" | "profile" | "devices" | "backup";

/** SearchScope is what the search field looks in: the names of the chats, all messages, or those of one conversation. */
export type SearchScope = "chats" | "messages" | { readonly conversation: ConversationId };

interface Props {
  open: ConversationId | null;
  go: (id: ConversationId | null) => void;
  search: RefObject<HTMLInputElement | null>;
  scope: SearchScope;
  setScope: (scope: SearchScope) => void;
  jump: (hit: SearchHit) => void;
  show: (dialog: DialogName) => void;
  menu: ReactNode;
}

/** ConversationList is the pane of all conversations: the pinned ones, then the newest; or
 * of those in the archive. */
export function ConversationList({ open, go, search, scope, setScope, jump, show, menu }: Props) {
  const live = useLive("people");
  const [sought, setSought] = useState("");
  const [inArchive, enterArchive] = useState(false);
  const archive = useConversations({ archived: true }).conversations;
  const archived = inArchive && archive.length > 0;
  const { conversations: all, loading } = useConversations({ archived });
  const rows = useMemo(() => filter(sought && !archived ? [...all, ...archive] : all, sought, live), [all, archive, sought, live]);
  const me = live.person(live.client.user);
  const waiting = archive.filter((c) => c.unread > 0 || c.markedUnread).length;
  const within = typeof scope === "object" ? live.client.conversation(scope.conversation) : undefined;
  const searching = !!sought || scope !== "chats";
  const clear = () => {
    setSought("");
    setScope("chats");
  };
  useEffect(() => {
    if (within) search.current?.focus();
  }, [scope, !open]); // a phone shows this pane once the chat is closed
  return (
    <nav className="pane list" aria-label={t("Conversations")}>
      <div className="bar">
        {archived ? (
          <button className="icon-button" aria-label={t("Back to all chats")} onClick={() => enterArchive(false)}>
            <Icon name="back" />
          </button>
        ) : (
          <button className="own-profile" aria-label={t("Your profile")} onClick={() => show("profile")}>
            <Avatar id={me.user} name={me.name} picture={me.picture} size="medium" />
          </button>
        )}
        <h1 className="grow one-line">{archived ? t("Archive#noun") : t("Chats")}</h1>
        <div className="actions">
          <button className="icon-button" aria-label={t("New conversation")} onClick={() => show("chat")}>
            <Icon name="pencil" />
          </button>
          {menu}
        </div>
      </div>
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
          onChange={(e) => setSought(e.currentTarget.value)}
          onKeyDown={(e) => {
            if (composing(e)) return;
            if (e.key === "Escape" && searching) {
              e.preventDefault();
              clear();
            }
            if (e.key === "Enter" && scope === "chats" && rows[0]) {
              go(rows[0].id);
              setSought("");
            } else if (e.key === "Enter" && scope === "chats" && sought) setScope("messages");
            if (e.key === "ArrowDown") {
              e.preventDefault();
              e.currentTarget.closest("nav")!.querySelector<HTMLElement>(".conversation, .hit")?.focus();
            }
          }}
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
      {searching && (
        <div className="search-scope" role="group" aria-label={t("Search in")}>
          <button aria-pressed={scope === "chats"} onClick={() => setScope("chats")}>
            {t("Chats")}
          </button>
          <button aria-pressed={scope === "messages"} onClick={() => setScope("messages")}>
            {t("Messages")}
          </button>
          {within && (
            <button className="one-line" aria-pressed>
              {rich("In {name}", { name: <bdi>{live.face(within).name}</bdi> })}
            </button>
          )}
        </div>
      )}
      <SetUpLine />
      {!archived && archive.length > 0 && !searching && (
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
      {scope !== "chats" ? (
        <MessageSearch query={sought} conversation={typeof scope === "object" ? scope.conversation : undefined} jump={jump} close={clear} />
      ) : loading ? (
        <Skeleton />
      ) : rows.length === 0 ? (
        <Nothing sought={sought} show={show} />
      ) : (
        <RowMenus>
          <ConversationRows key={String(archived)} rows={rows} open={open} go={go} live={live} />
        </RowMenus>
      )}
    </nav>
  );
}

function filter(all: readonly Conversation[], sought: string, live: Live): readonly Conversation[] {
  const words = fold(sought);
  if (!words) return all;
  return all.filter((c) => {
    const face = live.face(c);
    return fold(face.name).includes(words) || fold(face.id).includes(words);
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

function Nothing({ sought, show }: { sought: string; show: (d: DialogName) => void }) {
  if (sought)
    return (
      <div className="empty">
        <Icon name="search" />
        <h2>{t("No results")}</h2>
        <p>{rich("No conversations match “{query}”.", { query: <bdi>{sought}</bdi> })}</p>
      </div>
    );
  return (
    <div className="empty">
      <Icon name="chat" />
      <h2>{t("No conversations yet")}</h2>
      <p>{t("Message someone or create a group.")}</p>
      <button className="button primary" onClick={() => show("chat")}>
        {t("New conversation")}
      </button>
    </div>
  );
}
