import { useState } from "react";
import type { Conversation, Message } from "@parleychat/client";
import { t } from "../base/i18n.ts";
import { Icon } from "../ui/Icon.tsx";
import type { Live } from "../state/live.ts";
import { may } from "../base/may.ts";
import { DeleteDialog } from "./DeleteDialog.tsx";
import { ForwardDialog } from "../ui/on-demand.tsx";
import { copyMessages } from "./copy.ts";
import { useFeatures } from "../state/features.ts";

interface Props {
  messages: readonly Message[];
  conversation: Conversation;
  live: Live;
  done: () => void;
}

/** SelectionBar copies, forwards or deletes the selected messages. */
export function SelectionBar({ messages, conversation, live, done }: Props) {
  const [asking, ask] = useState<"forward" | "delete" | null>(null);
  const offers = useFeatures();
  const close = () => ask(null);
  return (
    <div className="composer selection-bar" role="group" aria-label={t("Selected messages")}>
      <button className="icon-button" aria-label={t("Cancel selection")} onClick={done}>
        <Icon name="close" />
      </button>
      <span role="status">{t("{count} selected|{count} selected", { count: messages.length })}</span>
      <button
        className="icon-button"
        aria-label={t("Copy text")}
        onClick={() => {
          copyMessages(messages, live);
          done();
        }}
      >
        <Icon name="copy" />
      </button>
      {offers("forwarding") && (
        <button className="icon-button" aria-label={t("Forward")} disabled={!messages.every(may.forward)} onClick={() => ask("forward")}>
          <Icon name="forward" />
        </button>
      )}
      {offers("deleting") && (
        <button className="icon-button" aria-label={t("Delete")} onClick={() => ask("delete")}>
          <Icon name="trash" />
        </button>
      )}
      {asking === "forward" && <ForwardDialog {...{ messages, live, close, done }} />}
      {asking === "delete" && <DeleteDialog {...{ messages, conversation, live, close, done }} />}
    </div>
  );
}
