import { useEffect, useState, type SyntheticEvent } from "react";
import type { Conversation, ConversationId, Failure, Message } from "@parleychat/client";
import { attachedOf } from "../uploads/attached.ts";
import { Dialog } from "../ui/Dialog.tsx";
import { charactersOf } from "../base/format.ts";
import { t } from "../base/i18n.ts";
import type { Live } from "../state/live.ts";
import { summary } from "../text/summary.ts";
import { explain, toast } from "../ui/Toasts.tsx";

const reasonMax = 1000; // characters
/** The labels by the reason that is sent. Reasons stay English, like the admin console that shows them. */
const reasons = () => ({
  Spam: t("Spam"),
  "Harassment or threats": t("Harassment or threats"),
  Impersonation: t("Impersonation"),
  Other: t("Other"),
});

interface Props {
  conversation: Conversation;
  message?: Message; // without it it is the newest of others
  live: Live;
  close: () => void;
}

/** ReportDialog tells whoever runs the server of messages. */
export function ReportDialog({ conversation: c, message, live, close }: Props) {
  const [reason, setReason] = useState("Spam");
  const [more, setMore] = useState("");
  const [block, setBlock] = useState(false);
  const [error, setError] = useState("");
  const [busy, setBusy] = useState(false);
  const peer = c.kind === "direct" && !c.blocked && c.peer?.user ? c.peer : undefined;
  useEffect(() => {
    if (message) return;
    newest(live, c.id).then(
      (named) => named.length === 0 && setError(t("There are no recent messages to report.")),
      () => undefined, // submitting tries again, and shows the error
    );
  }, [live, c.id, message]);

  async function report(e: SyntheticEvent) {
    e.preventDefault();
    const text = [reason, more.trim()].filter(Boolean).join(": ");
    if (charactersOf(text) > reasonMax) return setError(t("The details are too long."));
    setBusy(true);
    try {
      const named = message ? [message] : await newest(live, c.id);
      if (named.length === 0) {
        setBusy(false);
        return setError(t("There are no recent messages to report."));
      }
      const quotes =
        c.encrypted && named[0]?.kind !== "system" ? named.map((m) => m.text || attachedOf(m).caption || summary(m, live)) : undefined;
      await live.client.report(
        c.id,
        named.map((m) => m.seq),
        text,
        quotes,
      );
      if (block && peer) await live.client.block(peer.user, true);
      toast(t("Report submitted. Thank you."));
      close();
    } catch (e) {
      setError(explain(e as Failure));
      setBusy(false);
    }
  }

  return (
    <Dialog
      title={t("Report")}
      close={close}
      footer={
        <>
          <button className="button plain" type="button" onClick={close}>
            {t("Cancel")}
          </button>
          <button className="button primary" form="report" disabled={busy}>
            {t("Report")}
          </button>
        </>
      }
    >
      <form id="report" className="field-stack" onSubmit={report}>
        <fieldset className="choices">
          <legend>
            {message
              ? t("The server’s administrators will see this message and your reason. No one else will be notified.")
              : t("The server’s administrators will see the most recent messages and your reason. No one else will be notified.")}
          </legend>
          {Object.entries(reasons()).map(([r, label], i) => (
            <label key={r}>
              <input type="radio" name="reason" data-first={i === 0 || undefined} checked={r === reason} onChange={() => setReason(r)} />
              {label}
            </label>
          ))}
        </fieldset>
        {c.encrypted && (
          <p className="lead">
            {message
              ? t(
                  "This conversation is end-to-end encrypted, " +
                    "so your report will quote the decrypted text of this message. Files are not included.",
                )
              : t(
                  "This conversation is end-to-end encrypted, so your report will quote " +
                    "the decrypted text of up to 5 recent messages. Files are not included.",
                )}
          </p>
        )}
        <label className="field">
          <span>{t("Additional details (optional)")}</span>
          <input className="input" dir="auto" autoComplete="off" value={more} onChange={(e) => setMore(e.currentTarget.value)} />
        </label>
        {peer && (
          <div className="choices">
            <label>
              <input type="checkbox" checked={block} onChange={() => setBlock(!block)} />
              {t("Also block {name}", { name: live.name(peer.user) })}
            </label>
          </div>
        )}
        <p className="error-text" role="alert">
          {error}
        </p>
      </form>
    </Dialog>
  );
}

/** Returns the last messages of others. Without any, it returns their system messages: those that set a title, or else the last. */
async function newest(live: Live, id: ConversationId): Promise<Message[]> {
  const { items } = await live.client.history(id);
  const all = items.flatMap((i) => (i.type === "message" && !i.own && !i.deleted && i.unreadable !== "history" ? [i] : []));
  const choices = [all.filter((m) => m.kind !== "system"), all.filter((m) => m.event?.title)];
  return (choices.find((list) => list.length > 0) ?? all).slice(-5);
}
