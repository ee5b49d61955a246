import type { ReactNode } from "react";
import type { Conversation, Draft } from "@parleychat/client";
import { clockTime } from "../base/format.ts";
import { t } from "../base/i18n.ts";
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

/** PendingRow lays out a message that the server has not stored yet. */
export function PendingRow({ draft, conversation, actions, first, last, className, failure, content }: Props) {
  const time = (
    <span className="meta" dir="ltr">
      <time dir="auto">{clockTime(draft.createdAt.getTime())}</time>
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
      <button className="button danger small" onClick={actions.discard}>
        {t("Discard")}
      </button>
    </div>
  );
  return (
    <RowPartsContext.Provider value={{ content: content(null), time, footer }}>
      <Part part="PendingMessage" message={draft} conversation={conversation} actions={actions} first={first} last={last}>
        <div className={`message own ${first ? "first" : ""} ${last ? "last" : ""}`}>
          <div className={`bubble ${className}`}>
            <span className="hidden-text">{t("You")}: </span>
            {content(time)}
          </div>
        </div>
        {footer}
      </Part>
    </RowPartsContext.Provider>
  );
}
