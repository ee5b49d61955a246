import "../styles/poll.css";
import { useId } from "react";
import type { Draft, Message, Poll } from "@parleychat/client";
import { formatNumber, t } from "../base/i18n.ts";
import { Icon } from "../ui/Icon.tsx";
import type { MessageActions } from "../ui/slots.ts";
import { usePoll } from "./use-poll.ts";

/** PollCard shows a poll's totals, and takes the user's vote. Options are checkboxes even for one choice, which can be retracted. */
export function PollCard({ message, poll, actions }: { message: Message | Draft; poll: Poll; actions: MessageActions }) {
  const { closed, single, status, total, warning, options } = usePoll(message, poll);
  const id = useId();
  return (
    <div className={`poll ${single ? "" : "multiple"} ${closed ? "ended" : ""}`} role="group" aria-labelledby={id}>
      <p className="poll-question" id={id} dir="auto">
        {poll.question}
      </p>
      <p className="poll-note">{status}</p>
      {options.map(({ text, count, label, percent, chosen, toggle }, index) => (
        <button
          key={index}
          className="poll-option"
          role="checkbox"
          aria-label={label}
          aria-checked={chosen}
          aria-disabled={!toggle}
          onClick={toggle}
        >
          <span className="box">{chosen && <Icon name="check" />}</span>
          <bdi>{text}</bdi>
          <span className="poll-count">{formatNumber(count)}</span>
          <span className="poll-bar">
            <span style={{ width: `${percent}%` }} />
          </span>
        </button>
      ))}
      {warning && <p className="poll-note">{warning}</p>}
      <p className="poll-note poll-footer">
        <span>{total}</span>
        {actions.viewVotes && (
          <button className="more" onClick={actions.viewVotes}>
            {t("View votes")}
          </button>
        )}
      </p>
    </div>
  );
}
