import { useEffect, useMemo, useRef, useState, type KeyboardEvent } from "react";
import type { Client, ConversationId, Failure } from "@parleychat/client";
import { idOf } from "../base/conversation-id.ts";
import { composing, touch } from "../base/device.ts";
import { t } from "../base/i18n.ts";
import { useProvided } from "../state/live.ts";
import { Icon } from "../ui/Icon.tsx";
import { Part } from "../ui/parts.tsx";
import { explain } from "../ui/Toasts.tsx";

type Create = (client: Client) => Promise<string | { readonly id: string }>;

interface State {
  /** Changes with the user and with the conversation that the widget names. */
  session: object;
  text: string;
  busy?: boolean;
  error?: string;
  created?: ConversationId;
}

/** Holds the message that starts a conversation. `send` creates the conversation, and keeps the text if that fails. */
export function useFirstMessage(create: Create | undefined, reference: string) {
  const live = useProvided();
  const session = useMemo(() => ({}), [live, reference]);
  const [stored, setState] = useState<State>({ session, text: "" });
  const state: State = stored.session === session ? stored : { session, text: "" };
  const { text, busy } = state;

  async function send(): Promise<void> {
    if (!live || !create || busy || !text.trim()) return;
    setState({ session, text, busy: true });
    try {
      const result = await create(live.client);
      const created = idOf(typeof result === "string" ? result : result.id);
      if (!created) throw new Error("create must resolve with a conversation or its ID");
      if (!live.client.conversation(created)) await live.client.history(created, { limit: 1 });
      await live.leave(created, text.trim(), {});
      setState({ session, text: "", created });
    } catch (e) {
      setState({ session, text, error: explain(e as Failure) });
    }
  }
  return { ...state, send, setText: (text: string) => setState({ session, text }) };
}

/** FirstMessage is the widget's content while there is no conversation yet. */
export function FirstMessage({ text, setText, send, busy, error }: ReturnType<typeof useFirstMessage>) {
  const field = useRef<HTMLTextAreaElement>(null);
  useEffect(() => {
    if (!touch()) field.current!.focus();
  }, []);
  const keys = (e: KeyboardEvent) => {
    if (e.key !== "Enter" || e.shiftKey || touch() || composing(e)) return;
    e.preventDefault();
    void send();
  };
  return (
    <div className="pane chat">
      <div className="scroll">
        <div className="messages">
          <Part part="Empty" kind="messages">
            <div className="empty chat-empty">
              <Icon name="chat" />
              <h2>{t("No messages yet")}</h2>
              <p>{t("Say hello.")}</p>
            </div>
          </Part>
        </div>
      </div>
      <div className="composer">
        {error && (
          <p className="composer-error" role="alert">
            {error}
          </p>
        )}
        <textarea
          ref={field}
          rows={1}
          dir="auto"
          placeholder={t("Message")}
          aria-label={t("Message")}
          readOnly={busy}
          value={text}
          onChange={(e) => setText(e.currentTarget.value)}
          onKeyDown={keys}
        />
        <button type="button" className="send" aria-label={t("Send")} disabled={busy || !text.trim()} onClick={send}>
          {busy ? <span className="spinner" /> : <Icon name="send" />}
        </button>
      </div>
    </div>
  );
}
