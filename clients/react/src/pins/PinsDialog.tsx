import type { Conversation, Message } from "@parleychat/client";
import { listTime, sentAt } from "../base/format.ts";
import { t } from "../base/i18n.ts";
import { may } from "../base/may.ts";
import { useLive } from "../state/live.ts";
import { summary } from "../text/summary.ts";
import { Avatar } from "../ui/Avatar.tsx";
import { Dialog } from "../ui/Dialog.tsx";
import { setPinned } from "./set-pinned.ts";

interface Props {
  conversation: Conversation;
  messages: readonly Message[];
  show: (message: Message) => void;
  close: () => void;
}

export function PinsDialog({ conversation, messages, show, close }: Props) {
  const live = useLive("people");
  return (
    <Dialog title={t("Pinned messages")} close={close} flush>
      <ul className="pins">
        {messages.map((m) => (
          <li key={m.seq}>
            <button
              className="option"
              onClick={() => {
                close();
                show(m);
              }}
            >
              <Avatar {...live.person(m.from)} id={m.from} size="medium" />
              <span>
                <small className="one-line">
                  <bdi>{m.notice ? t("Notice") : live.name(m.from)}</bdi> · {listTime(sentAt(m))}
                </small>
                <bdi className="two-lines">{summary(m, live)}</bdi>
              </span>
            </button>
            {may.pin(conversation) && (
              <button className="button plain small" onClick={() => setPinned(live, m, false)}>
                {t("Unpin")}
              </button>
            )}
          </li>
        ))}
      </ul>
    </Dialog>
  );
}
