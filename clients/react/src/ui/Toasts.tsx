import { useEffect, useState } from "react";
import type { Failure } from "@parleychat/client";
import { t } from "../base/i18n.ts";

const says = (): Record<string, string> => ({
  network: t("No connection. Try again when you are back online."),
  interrupted: t("Connection lost. Check whether the change was saved before trying again."),
  overloaded: t("The server is busy. Try again in a moment."),
  stopping: t("The server is restarting. Try again in a moment."),
  unavailable: t("The server is temporarily unavailable. Try again later."),
  disk_full: t("The server is out of storage space."),
  not_member: t("You are not a member of this conversation."),
  not_allowed: t("You don’t have permission to do that."),
  too_large: t("That exceeds the size limit."),
  bad_request: t("The server rejected the request as invalid."),
  already_exists: t("That already exists."),
  group_full: t("The group is full."),
  unknown_user: t("User not found."),
  too_late: t("This message can no longer be changed."),
  bad_invite: t("This invite link is invalid or has expired."),
  blocked: t("You can’t contact this person."),
  stale_epoch: t("The encryption keys are being renewed. Try again in a moment."),
  encrypted: t("This conversation has just been encrypted. Try again."),
  frozen: t("This conversation is read-only."),
  silenced: t("You are silenced in this conversation."),
  slow_mode: t("Slow mode is on. Try again in a moment."),
  no_media: t("File not found."),
  over_quota: t("You have reached your daily upload limit. Try again tomorrow."),
  unsupported: t("This server doesn’t support that feature."),
  outbox_full: t("Too many unsent messages. Try again after you reconnect."),
  store_full: globalThis.document ? t("Browser storage is full.") : t("Device storage is full."),
});

type Texts = Partial<Record<Failure["code"], string>>;

const unknownUsers = () => t("One of these users was not found. Check the names and try again.");

/** refusals are the texts for actions where an error code has a more specific cause. */
export const refusals = () =>
  ({
    create: { not_allowed: t("You can’t start conversations on this server. The app creates them for you."), unknown_user: unknownUsers() },
    add: {
      not_allowed: t("You can’t add these people. You may lack permission, or one of them may be banned."),
      unknown_user: unknownUsers(),
    },
    join: { not_allowed: t("You can’t join this conversation. You may have been banned from it.") },
    role: { not_allowed: t("Only owners can change roles, and there must always be at least one owner.") },
    leave: { not_allowed: t("Make someone else an owner before you leave.") },
  }) satisfies Record<string, Texts>;

/** rejection is the moderation hook's reason. The SDK puts the code in front of a call's message. */
export const rejection = (e: Failure): string => e.message.replace(/^rejected(: |$)/, "") || t("This message isn’t allowed.");

/** explain says to the user why something failed. */
export const explain = (e: Failure, texts?: Texts): string =>
  e.code === "rejected"
    ? rejection(e)
    : (texts?.[e.code] ?? says()[e.code] ?? t("Something went wrong ({code}).", { code: e.code ?? e.message }));

type Toast = { id: number; text: string };
let toasts: Toast[] = [];
let ids = 0;
const drawn = new Set<() => void>();

export function toast(text: string): void {
  const added = { id: ++ids, text };
  const set = (list: Toast[]) => {
    toasts = list;
    drawn.forEach((d) => d());
  };
  set([...toasts.slice(-2), added]);
  setTimeout(() => set(toasts.filter((other) => other !== added)), 5000);
}

/** attempt says so when something that the user asked for failed. */
export function attempt(work: Promise<unknown>, texts?: Texts): Promise<boolean> {
  return work.then(
    () => true,
    (e: Failure) => {
      toast(explain(e, texts));
      return false;
    },
  );
}

/** Returns the toasts to show. Unless `always` is set, only the first of several callers gets them. */
export function useToasts(always = false): Toast[] {
  const [shown, show] = useState<Toast[]>([]);
  useEffect(() => {
    const d = () => show(always || [...drawn][0] === d ? toasts : []);
    drawn.add(d);
    return () => {
      drawn.delete(d);
    };
  }, []);
  return shown;
}

export function Toasts() {
  const shown = useToasts();
  return (
    <div className="toasts" role="status" aria-live="polite">
      {shown.map(({ id, text }) => (
        <div className="toast" key={id}>
          {text}
        </div>
      ))}
    </div>
  );
}
