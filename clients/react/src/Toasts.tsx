import { useEffect, useState } from "react";
import type { Failure } from "@parleychat/client";

const says: Record<string, string> = {
  network: "No connection. Try again when you are back online.",
  interrupted: "Connection lost. Check whether the change was saved before trying again.",
  overloaded: "The server is busy. Try again in a moment.",
  stopping: "The server is restarting. Try again in a moment.",
  unavailable: "The server is temporarily unavailable. Try again later.",
  disk_full: "The server is out of storage space.",
  not_member: "You are not a member of this conversation.",
  not_allowed: "You don’t have permission to do that.",
  too_large: "That exceeds the size limit.",
  bad_request: "The server rejected the request as invalid.",
  already_exists: "That already exists.",
  group_full: "The group is full.",
  unknown_user: "User not found.",
  too_late: "This message can no longer be changed.",
  bad_invite: "This invite link is invalid or has expired.",
  blocked: "You can’t contact this person.",
  stale_epoch: "The encryption keys are being renewed. Try again in a moment.",
  encrypted: "This conversation has just been encrypted. Try again.",
  no_media: "File not found.",
  over_quota: "You have reached your daily upload limit. Try again tomorrow.",
  unsupported: "This server doesn’t support that feature.",
  outbox_full: "Too many unsent messages. Try again after you reconnect.",
  store_full: "Browser storage is full.",
};

type Texts = Partial<Record<Failure["code"], string>>;

const unknownUsers = "One of these users was not found. Check the names and try again.";

/** refusals are the texts for actions where an error code has a more specific cause. */
export const refusals = {
  create: { not_allowed: "You can’t start conversations on this server. The app creates them for you.", unknown_user: unknownUsers },
  add: { not_allowed: "You can’t add these people. You may lack permission, or one of them may be banned.", unknown_user: unknownUsers },
  join: { not_allowed: "You can’t join this conversation. You may have been banned from it." },
  role: { not_allowed: "Only owners can change roles, and there must always be at least one owner." },
  leave: { not_allowed: "Make someone else an owner before you leave." },
} satisfies Record<string, Texts>;

/** rejection is the moderation hook's reason. The SDK puts the code in front of a call's message. */
export const rejection = (e: Failure): string => e.message.replace(/^rejected(: |$)/, "") || "This message isn’t allowed.";

/** explain says to the user why something failed. */
export const explain = (e: Failure, texts?: Texts): string =>
  e.code === "rejected" ? rejection(e) : texts?.[e.code] ?? says[e.code] ?? `Something went wrong (${e.code ?? e.message}).`;

type Toast = { id: number; text: string };
let toasts: Toast[] = [];
let ids = 0;
const drawn = new Set<() => void>();

export function toast(text: string): void {
  const t = { id: ++ids, text };
  const set = (list: Toast[]) => { toasts = list; drawn.forEach((d) => d()); };
  set([...toasts.slice(-2), t]);
  setTimeout(() => set(toasts.filter((other) => other !== t)), 5000);
}

/** attempt says so when something that the user asked for failed. */
export function attempt(work: Promise<unknown>, texts?: Texts): Promise<boolean> {
  return work.then(() => true, (e: Failure) => { toast(explain(e, texts)); return false; });
}

export function Toasts() {
  const [shown, show] = useState<Toast[]>([]);
  useEffect(() => {
    const d = () => show([...drawn][0] === d ? toasts : []); // once, if the page has several chats
    drawn.add(d);
    return () => { drawn.delete(d); };
  }, []);
  return <div className="toasts" role="status" aria-live="polite">{shown.map((t) => <div className="toast" key={t.id}>{t.text}</div>)}</div>;
}
