import "../styles/pins.css";
import { useState } from "react";
import type { Conversation, Message } from "@parleychat/client";
import { t } from "../base/i18n.ts";
import { useLive } from "../state/live.ts";
import { summary } from "../text/summary.ts";
import { Icon } from "../ui/Icon.tsx";
import { Part } from "../ui/parts.tsx";
import { PinsDialog } from "./PinsDialog.tsx";
import { usePinBar } from "./use-pin-bar.ts";

export function PinBar({ conversation, show }: { conversation: Conversation; show: (message: Message) => void }) {
  const live = useLive("people");
  const { messages, current, title, advance } = usePinBar(conversation.id);
  const [listing, setListing] = useState(false);
  if (!current) return null;
  return (
    <Part part="PinBar" conversation={conversation} messages={messages} show={show}>
      <div className="pin-bar">
        <button
          className="pin-current"
          onClick={() => {
            show(current);
            advance();
          }}
        >
          <Icon name="pin" />
          <span>
            <span className="pin-title one-line">{title}</span>
            <bdi className="one-line">{summary(current, live)}</bdi>
          </span>
        </button>
        <button className="icon-button" aria-label={t("Pinned messages")} aria-haspopup="dialog" onClick={() => setListing(true)}>
          <Icon name="list" />
        </button>
      </div>
      {listing && <PinsDialog conversation={conversation} messages={messages} show={show} close={() => setListing(false)} />}
    </Part>
  );
}
