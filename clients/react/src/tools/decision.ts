import type { TimelineRow } from "@parleychat/client";

/** Returns what the user who asked has decided on a call, by the backend's rules. A denial wins. */
export function decisionOn(call: number, user: string, rows: readonly TimelineRow[]): boolean | undefined {
  const choices = rows.map(({ message, draft }) => {
    const m = message ?? draft;
    if (m?.replyTo !== call || m.threadOnly || message?.deleted || draft?.status === "failed") return undefined;
    if (message && (message.from !== user || message.notice)) return undefined;
    const flag = m.metadata?.["parley.approved"];
    const word = /^(approve|deny)\.?$/.exec(m.text?.trim().toLowerCase() ?? "")?.[1];
    const choice = typeof flag === "boolean" ? flag : word ? word === "approve" : undefined;
    return choice && (m.forwarded || message?.editedAt) ? undefined : choice;
  });
  return choices.includes(false) ? false : choices.includes(true) || undefined;
}
