import { useState } from "react";
import type { ConversationId, Message } from "@parleychat/client";
import { Avatar } from "../ui/Avatar.tsx";
import { Dialog } from "../ui/Dialog.tsx";
import { fold, hasWords } from "../base/fold.ts";
import { t } from "../base/i18n.ts";
import { Icon } from "../ui/Icon.tsx";
import type { Live } from "../state/live.ts";
import { WithLock } from "../ui/Lock.tsx";
import { may } from "../base/may.ts";
import { attempt, toast } from "../ui/Toasts.tsx";
import { locationOf } from "../text/place.ts";

const shown = 50; // conversations
const most = 5; // to which one sends at once

interface Props {
  messages: readonly Message[]; // of one conversation
  live: Live;
  close: () => void;
  done?: () => void; // the user has confirmed
}

/** ForwardDialog sends messages on to other conversations, in their order. */
export function ForwardDialog({ messages, live, close, done }: Props) {
  const [sought, setSought] = useState("");
  const [chosen, setChosen] = useState<readonly ConversationId[]>([]);
  const words = fold(sought);
  const allowed = messages.every((m) => m.kind === "text") ? may.write : may.attach;
  const all = [...live.list(), ...live.list(true)].filter((c) => allowed(c) && hasWords(live.face(c).name, words)).slice(0, shown);
  const toggle = (id: ConversationId) => setChosen(chosen.includes(id) ? chosen.filter((c) => c !== id) : [...chosen, id].slice(-most));

  const encrypted = (id: ConversationId) => live.client.conversation(id)?.encrypted;
  const exposed = encrypted(messages[0]!.conversation) && !chosen.every(encrypted);

  async function send() {
    close();
    done?.();
    const all = chosen.map(async (id) => {
      for (const m of messages)
        await (m.kind === "text"
          ? live.uploads.send(id, [], m.text ?? "", {
              forwarded: true,
              ...(m.markdown && { markdown: true }),
              ...(m.card && (m.link ?? locationOf(m.card)) && { card: m.card }),
            })
          : live.client.forward(m.conversation, m.seq, id));
    });
    if (await attempt(Promise.all(all)))
      toast(
        chosen.length === 1
          ? t("Forwarded")
          : t("Forwarded to {count} conversation|Forwarded to {count} conversations", { count: chosen.length }),
      );
  }

  return (
    <Dialog
      title={t("Forward")}
      close={close}
      tall
      flush
      footer={
        <>
          <p className="error-text footer-note" role="status">
            {exposed ? t("The server can read what you forward to a conversation without a lock.") : null}
          </p>
          <button className="button plain" onClick={close}>
            {t("Cancel")}
          </button>
          <button className="button primary" disabled={chosen.length === 0} onClick={send}>
            {chosen.length > 1 ? t("Send to {count}", { count: chosen.length }) : t("Send")}
          </button>
        </>
      }
    >
      <div className="dialog-search">
        <input
          className="input"
          data-first
          placeholder={t("Search")}
          aria-label={t("Search recipients")}
          autoComplete="off"
          dir="auto"
          value={sought}
          onChange={(e) => setSought(e.currentTarget.value)}
        />
      </div>
      <ul>
        {all.map((c) => {
          const face = live.face(c);
          return (
            <li key={c.id}>
              <button className="option" role="checkbox" aria-checked={chosen.includes(c.id)} onClick={() => toggle(c.id)}>
                <Avatar {...face} size="medium" />
                <WithLock conversation={c}>
                  <bdi className={`one-line ${c.encrypted ? "" : "picker-name"}`}>{face.name}</bdi>
                </WithLock>
                <span className="box">{chosen.includes(c.id) && <Icon name="check" />}</span>
              </button>
            </li>
          );
        })}
      </ul>
    </Dialog>
  );
}
