import { useState, type MouseEvent, type ReactNode } from "react";
import type { Conversation, Draft } from "@parleychat/client";
import { isRoom } from "@parleychat/client";
import { clockTime } from "../base/format.ts";
import { t } from "../base/i18n.ts";
import { isAdmin } from "../base/may.ts";
import { writtenAt } from "../base/server-time.ts";
import { SenderName } from "../rooms/SenderName.tsx";
import { Icon } from "../ui/Icon.tsx";
import { FloatingMenu, MenuItem, type Place } from "../ui/Menu.tsx";
import { Part } from "../ui/parts.tsx";
import type { MessageActions } from "../ui/slots.ts";
import { Ticks } from "../ui/Ticks.tsx";
import { RowPartsContext } from "./row-parts.ts";

interface Props {
  draft: Draft;
  conversation: Conversation;
  actions: MessageActions;
  first: boolean;
  last: boolean;
  /** A further class of the bubble. */
  className: string;
  /** Why the message was not sent. */
  failure: ReactNode;
  content: (time: ReactNode) => ReactNode;
}

/** Moves the focus to the input of the row's chat or thread, because the row is about to go. */
const focusInput = (e: MouseEvent) => e.currentTarget.closest(".pane")?.querySelector("textarea")?.focus();

/** PendingRow lays out a message that the server has not stored yet. */
export function PendingRow({ draft, conversation, actions, first, last, className, failure, content }: Props) {
  const [menu, setMenu] = useState<Place>();
  const close = () => setMenu(undefined);
  const open = (e: MouseEvent) => {
    e.preventDefault();
    setMenu(e.type === "click" ? e.currentTarget.getBoundingClientRect() : { x: e.clientX, y: e.clientY });
  };
  const label = t("Unsent message");
  const options = draft.status === "queued" && actions.discard && (
    <button className="icon-button draft-options" aria-label={label} aria-haspopup="menu" onClick={open}>
      <Icon name="dots" />
    </button>
  );
  const time = (
    <span className="meta" dir="ltr">
      <time dir="auto">{clockTime(writtenAt(draft))}</time>
      <Ticks mark={draft.status} />
    </span>
  );
  const footer = failure && (
    <div className="failed-line" role="alert">
      <span>{failure}</span>
      {actions.retry && (
        <button className="button plain small" onClick={actions.retry}>
          {t("Resend")}
        </button>
      )}
      {actions.edit && (
        <button className="button plain small" onClickCapture={focusInput} onClick={actions.edit}>
          {t("Edit")}
        </button>
      )}
      <button className="button danger small" onClick={actions.discard}>
        {t("Discard")}
      </button>
    </div>
  );
  const waiting = actions.sendFirst && (
    <div className="failed-line waiting-line" role="status">
      <span>{t("Waiting for the file above.")}</span>
      <button className="button plain small" onClickCapture={focusInput} onClick={actions.sendFirst}>
        {t("Send first")}
      </button>
    </div>
  );
  const both = waiting && (
    <>
      {options}
      {waiting}
    </>
  );
  return (
    <RowPartsContext.Provider value={{ content: content(null), time, footer: footer || both || options }}>
      <Part part="PendingMessage" message={draft} conversation={conversation} actions={actions} first={first} last={last}>
        <div className={`message own ${first ? "first" : ""} ${last ? "last" : ""}`}>
          {options}
          <div className={`bubble ${className}`} onContextMenu={options ? open : undefined}>
            {isRoom(conversation) ? <SenderName staff={isAdmin(conversation)} /> : <span className="hidden-text">{t("You")}: </span>}
            {content(time)}
          </div>
        </div>
        {footer || waiting}
      </Part>
      {menu && options && (
        // The list must not take the menu's arrow keys.
        <div role="none" onClickCapture={focusInput} onClick={close} onKeyDown={(e) => e.stopPropagation()}>
          <FloatingMenu label={label} at={menu} close={close}>
            {actions.edit && (
              <MenuItem icon="pencil" act={actions.edit}>
                {t("Edit")}
              </MenuItem>
            )}
            <MenuItem icon="trash" danger act={actions.discard!}>
              {t("Don’t send")}
            </MenuItem>
          </FloatingMenu>
        </div>
      )}
    </RowPartsContext.Provider>
  );
}
