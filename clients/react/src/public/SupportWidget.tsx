import { useContext, useEffect, useRef, useState, type KeyboardEvent } from "react";
import type { Client, Failure } from "@parleychat/client";
import { useConversationId } from "../state/use-conversation-id.ts";
import { composing } from "../base/device.ts";
import { formatNumber, t } from "../base/i18n.ts";
import { Icon } from "../ui/Icon.tsx";
import { useProvided } from "../state/live.ts";
import { explain } from "../ui/Toasts.tsx";
import { useBadge } from "../list/use-badge.ts";
import { SinglePane } from "./ConversationView.tsx";
import { useConnection } from "./ParleyProvider.tsx";
import { Notice, Root, Waiting, WhenOpen, type StyleProps } from "./Root.tsx";
import { FirstMessage, useFirstMessage } from "./FirstMessage.tsx";
import { totalUnread } from "../base/waiting.ts";
import { FeaturesContext } from "../state/features.ts";

/** The props of `SupportWidget`. */
export interface SupportWidgetProps extends StyleProps {
  /**
   * The conversation's ID, or a function that finds or creates the conversation when the user first
   * opens the widget, such as `(client) => client.createDirect("support")`.
   */
  conversation: string | ((client: Client) => Promise<string | { readonly id: string }>);
  /**
   * Creates the conversation when the user sends their first message, so that opening the widget files no empty ticket.
   * It is used while `conversation`, such as `external:ticket-ann`, names none.
   */
  create?: ((client: Client) => Promise<string | { readonly id: string }>) | undefined;
  /** Default: "Support". */
  title?: string | undefined;
}

/** A button in the corner of the window that counts unread messages and opens one conversation. */
export function SupportWidget({ conversation, create, title = t("Support"), ...style }: SupportWidgetProps) {
  const [mounted, setMounted] = useState(false); // its texts depend on the language, which a server does not know
  const [open, setOpen] = useState(false);
  const { id: found, error, retry } = useResolved(conversation, open);
  const first = useFirstMessage(create, typeof conversation === "string" ? conversation : "");
  const id = found || first.created || found;
  const live = useProvided(id ?? "");
  const all = useBadge();
  const known = live?.client.conversation(id ?? "");
  const features = { polls: false, threads: false, ...useContext(FeaturesContext) }; // a support chat is one short exchange
  const unread = id === undefined && typeof conversation === "function" ? all : known ? totalUnread(known) : 0;
  const launcher = useRef<HTMLButtonElement>(null);
  const panel = useRef<HTMLDivElement>(null);
  useEffect(() => setMounted(true), []);
  useEffect(() => {
    if (open && !panel.current!.contains(document.activeElement)) panel.current!.focus();
  }, [open]);

  const close = () => {
    setOpen(false);
    launcher.current!.focus();
  };
  const keys = (e: KeyboardEvent) => {
    if (e.key === "Escape" && !e.defaultPrevented && !composing(e) && !(e.target as Element).closest(".widget dialog")) close();
  };
  if (!mounted) return null;
  return (
    <Root kind="widget" {...style}>
      {open && (
        <div className="widget" ref={panel} role="dialog" aria-label={title} tabIndex={-1} onKeyDown={keys}>
          <div className="bar">
            <h2 className="grow one-line" dir="auto">
              {title}
            </h2>
            <button type="button" className="icon-button" aria-label={t("Close")} onClick={close}>
              <Icon name="close" />
            </button>
          </div>
          <WhenOpen>
            {create && (id === "" || first.text) ? (
              <FirstMessage {...first} />
            ) : id !== undefined ? (
              <FeaturesContext.Provider value={features}>
                <SinglePane key={id} id={id} header={false} autoFocus />
              </FeaturesContext.Provider>
            ) : error ? (
              <Notice>
                {explain(error)}
                <button type="button" className="button plain" onClick={retry}>
                  {t("Try again")}
                </button>
              </Notice>
            ) : (
              <Waiting />
            )}
          </WhenOpen>
        </div>
      )}
      <button
        type="button"
        className="launcher"
        ref={launcher}
        aria-haspopup="dialog"
        aria-expanded={open}
        onClick={() => setOpen(!open)}
        aria-label={unread > 0 ? t("{title}, {count} unread message|{title}, {count} unread messages", { title, count: unread }) : title}
      >
        <Icon name={open ? "down" : "chat"} />
        {unread > 0 && (
          <span className="badge" aria-hidden="true">
            {formatNumber(unread)}
          </span>
        )}
      </button>
    </Root>
  );
}

/** useResolved calls the app's function once it is wanted, and again after a failure when the client reconnects. */
function useResolved(conversation: SupportWidgetProps["conversation"], wanted: boolean) {
  const client = useProvided()?.client;
  const { status } = useConnection();
  const settled = status === "online" || status === "offline";
  const [result, setResult] = useState<{ client: Client; id?: string; error?: Failure }>();
  const [attempt, setAttempt] = useState(0);
  const running = useRef<Client | undefined>(undefined);
  const known = result?.client === client ? result : undefined;
  const reference = typeof conversation === "function" ? known?.id : conversation;
  const { id, pending } = useConversationId(reference);
  useEffect(() => {
    if (typeof conversation !== "function" || reference !== undefined || !wanted || !client || !settled || running.current === client)
      return;
    running.current = client;
    setResult({ client });
    void Promise.resolve(client)
      .then(conversation)
      .then((found) => ({ client, id: typeof found === "string" ? found : found.id }))
      .catch((error: Failure) => ({ client, error }))
      .then((outcome) => {
        if (running.current !== client) return; // another user's call has started since
        running.current = undefined;
        setResult(outcome);
      });
  }, [client, wanted, status, attempt]);
  return { id: reference === undefined || pending ? undefined : id, error: known?.error, retry: () => setAttempt(attempt + 1) };
}
