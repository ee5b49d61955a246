import "../styles/tool.css";
import { useId, useState, type ReactNode } from "react";
import type { Message } from "@parleychat/client";
import { t } from "../base/i18n.ts";
import { may } from "../base/may.ts";
import { useLive } from "../state/live.ts";
import { attempt } from "../ui/Toasts.tsx";
import { decisionOn } from "./decision.ts";
import { useNewest } from "./use-newest.ts";

function statusOf(state: unknown): string | undefined {
  return new Map<unknown, string>([
    ["waiting", t("Waiting for approval")],
    ["running", t("Running…")],
    ["done", t("Done")],
    ["failed", t("Failed#tool")],
    ["denied", t("Denied")],
    ["superseded", t("Not run: a new message came instead of a decision")],
    ["expired", t("Expired without running")],
    ["unknown", t("Interrupted. It may or may not have run.")],
  ]).get(state);
}

/** Isolates the direction of each string in JSON, and of each escape in a string, so that neither reorders its surroundings. */
function isolated(json: string): ReactNode {
  const escapes = (text: string) =>
    text.split(/(\\u[\da-f]{4}|\\.)/).map((part, i) =>
      i % 2 ? (
        <bdi key={i} dir="ltr">
          {part}
        </bdi>
      ) : (
        part
      ),
    );
  return json.split(/"((?:[^"\\]|\\.)*)"/).map((part, i) => (i % 2 ? ['"', <bdi key={i}>{escapes(part)}</bdi>, '"'] : part));
}

/** ToolCard shows an assistant's tool call with all of its input. `children` is the message's text, for a card that it cannot read. */
export function ToolCard({ message, children }: { message: Message; children: ReactNode }) {
  const { client } = useLive(message.conversation);
  const [sending, setSending] = useState(false);
  const id = useId();
  const { tool, state, question, input, output, error } = message.card!;
  const newest = useNewest(client, message.conversation, state === "waiting");
  const rows = (state === "waiting" && newest?.state.rows) || [];
  const user = rows.find((row) => row.message && row.message.seq === question)?.message?.from;
  // The card changes only when all calls of its reply are decided. Another member's draft is no decision.
  const choice = user ? decisionOn(message.seq, user, user === client.user ? rows : rows.filter((row) => row.message)) : undefined;
  const status = choice ? t("Approved#tool") : statusOf(choice === false ? "denied" : state);
  if (typeof tool !== "string" || !status) return children;

  const conversation = client.conversation(message.conversation);
  const asked = choice !== false && typeof input === "string" && user === client.user && conversation && may.write(conversation);
  const json = (value: unknown) =>
    typeof value === "string" ? <pre dir="ltr">{isolated(value)}</pre> : <p className="tool-note">{t("Too large to show")}</p>;
  async function decide(approved: boolean) {
    setSending(true);
    const options = { replyTo: message.seq, metadata: { "parley.approved": approved } };
    await attempt(client.send(message.conversation, approved ? t("Approve") : t("Deny"), options));
    setSending(false);
  }
  return (
    <div className="tool-call" role="group" aria-labelledby={id}>
      <strong id={id} dir="ltr">
        {tool}
      </strong>
      <p className="tool-note" role="status">
        {status}
      </p>
      {json(input)}
      {typeof error === "string" && <p dir="auto">{error}</p>}
      {state === "done" && (
        <details>
          <summary>{t("Result")}</summary>
          {json(output)}
        </details>
      )}
      {asked && (
        <div className="tool-choices">
          <button className="button danger small" disabled={sending} onClick={() => void decide(false)}>
            {t("Deny")}
          </button>
          {!choice && (
            <button className="button primary small" disabled={sending} onClick={() => void decide(true)}>
              {t("Approve")}
            </button>
          )}
        </div>
      )}
    </div>
  );
}
