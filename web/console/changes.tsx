// Every change that the console can make.
import type { Action } from "./Actions.tsx";
import { path } from "./api.ts";
import type { Conversation, Device } from "./types.ts";
import { changedControls, ControlFields } from "./ControlFields.tsx";
import { DurationField, endOf } from "./DurationField.tsx";

export const deleteMessage = (conversation: string, seq: number, from: string): Action => ({
  label: "Delete",
  method: "DELETE",
  target: path`/conversations/${conversation}/messages/${seq}`,
  done: "The message was deleted.",
  confirm: {
    question: (
      <>
        Delete message {seq} from <bdi>{from || "an erased user"}</bdi>?
      </>
    ),
    effect: "It is deleted for everyone, with its attachments. This cannot be undone.",
  },
});

export const ban = (conversation: string, user: string): Action => ({
  label: "Ban",
  method: "PUT",
  target: path`/conversations/${conversation}/bans/${user}`,
  done: (
    <>
      <bdi>{user}</bdi> was banned.
    </>
  ),
  confirm: {
    question: (
      <>
        Ban <bdi>{user}</bdi> from this conversation?
      </>
    ),
    effect: "They are removed, and cannot come back while the ban lasts. Their invitations are revoked.",
    fields: <DurationField permanent />,
  },
  body: endOf,
});

export const liftBan = (conversation: string, user: string): Action => ({
  label: "Lift ban",
  method: "DELETE",
  target: path`/conversations/${conversation}/bans/${user}`,
  done: "The ban was lifted.",
});

export const silence = (conversation: string, user: string): Action => ({
  label: "Silence",
  method: "PUT",
  target: path`/conversations/${conversation}/members/${user}/silence`,
  done: (
    <>
      <bdi>{user}</bdi> was silenced.
    </>
  ),
  confirm: {
    question: (
      <>
        Silence <bdi>{user}</bdi> in this conversation?
      </>
    ),
    effect: "They can read, but cannot send, edit or react.",
    fields: <DurationField />,
  },
  body: endOf,
});

export const liftSilence = (conversation: string, user: string): Action => ({
  label: "Lift silence",
  method: "DELETE",
  target: path`/conversations/${conversation}/members/${user}/silence`,
  done: "The silence was lifted.",
});

export const freeze = (conversation: string): Action => ({
  label: "Freeze",
  method: "PATCH",
  target: path`/conversations/${conversation}/controls`,
  done: "The conversation was frozen.",
  confirm: { question: "Freeze this conversation?", effect: "It becomes read-only, and no member can lift that. Notices still arrive." },
  body: () => ({ frozen: true }),
});

export const unfreeze = (conversation: string): Action => ({
  label: "Unfreeze",
  method: "PATCH",
  target: path`/conversations/${conversation}/controls`,
  done: "The conversation was unfrozen.",
  body: () => ({ frozen: false }),
});

export const changeControls = (c: Conversation): Action => ({
  label: "Change controls",
  method: "PATCH",
  target: path`/conversations/${c.id}/controls`,
  done: "The controls were changed.",
  confirm: {
    question: "Slow mode and permissions",
    effect: "Choose the least role for each permission. A slow mode of 0 is off.",
    fields: <ControlFields conversation={c} />,
  },
  body: (values) => changedControls(values, c.controls),
  harmless: true,
});

export const suspend = (user: string): Action => ({
  label: "Suspend",
  method: "PUT",
  target: path`/users/${user}/suspension`,
  done: (
    <>
      <bdi>{user}</bdi> was suspended.
    </>
  ),
  confirm: {
    question: (
      <>
        Suspend <bdi>{user}</bdi>?
      </>
    ),
    effect: "They are disconnected, and cannot sign in until you reinstate them. Their messages and devices remain.",
  },
});

export const reinstate = (user: string): Action => ({
  label: "Reinstate",
  method: "DELETE",
  target: path`/users/${user}/suspension`,
  done: (
    <>
      <bdi>{user}</bdi> was reinstated.
    </>
  ),
});

export const revokeDevice = (user: string, device: Device): Action => ({
  label: "Revoke",
  method: "DELETE",
  target: path`/users/${user}/devices/${device.id}`,
  done: "The device was revoked.",
  confirm: {
    question: (
      <>
        Revoke <bdi>{device.name || "this device"}</bdi>?
      </>
    ),
    effect: "The device is signed out, and its last token stops working. This cannot be undone.",
  },
});

export const deleteConversation = (id: string, title: string): Action => ({
  label: "Delete conversation",
  method: "DELETE",
  target: path`/conversations/${id}`,
  done: "The conversation was deleted.",
  confirm: {
    question: (
      <>
        Delete <bdi>{title}</bdi>?
      </>
    ),
    effect: "All its messages and attachments are deleted for everyone. This cannot be undone.",
  },
});

export const closeReport = (seq: number): Action => ({
  label: "Close report",
  method: "PUT",
  target: path`/reports/${seq}/closure`,
  done: `Report ${seq} was closed.`,
});

export const reopenReport = (seq: number): Action => ({
  label: "Reopen report",
  method: "DELETE",
  target: path`/reports/${seq}/closure`,
  done: `Report ${seq} was reopened.`,
});
