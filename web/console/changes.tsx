// Every change that the console can make.
import type { Action } from "./Actions.tsx";
import { path } from "./api.ts";
import type { Conversation, Device } from "./types.ts";
import { BanFields } from "./BanFields.tsx";
import { changedControls, ControlFields } from "./ControlFields.tsx";
import { DurationField, endOf } from "./DurationField.tsx";
import { Name } from "./Name.tsx";

export const deleteMessage = (conversation: string, seq: number, from: string): Action => ({
  label: "Delete",
  method: "DELETE",
  target: path`/conversations/${conversation}/messages/${seq}`,
  scope: "messages",
  done: "The message was deleted.",
  confirm: {
    question: (
      <>
        Delete message {seq} from <Name user={from} />?
      </>
    ),
    effect: "It is deleted for everyone, with its attachments. An open report keeps them for moderators. This cannot be undone.",
  },
});

export const ban = (conversation: string, user: string): Action => ({
  label: "Ban",
  method: "PUT",
  target: path`/conversations/${conversation}/bans/${user}`,
  scope: "conversations",
  done: (
    <>
      <Name user={user} /> was banned.
    </>
  ),
  confirm: {
    question: (
      <>
        Ban <Name user={user} /> from this conversation?
      </>
    ),
    effect: "They are removed, and cannot come back while the ban lasts. Their invitations are revoked.",
    fields: <BanFields />,
  },
  body: (values) => (values.has("delete_messages") ? { ...endOf(values), delete_messages: true } : endOf(values)),
});

export const liftBan = (conversation: string, user: string): Action => ({
  label: "Lift ban",
  method: "DELETE",
  target: path`/conversations/${conversation}/bans/${user}`,
  scope: "conversations",
  done: "The ban was lifted.",
});

export const silence = (conversation: string, user: string): Action => ({
  label: "Silence",
  method: "PUT",
  target: path`/conversations/${conversation}/members/${user}/silence`,
  scope: "conversations",
  done: (
    <>
      <Name user={user} /> was silenced.
    </>
  ),
  confirm: {
    question: (
      <>
        Silence <Name user={user} /> in this conversation?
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
  scope: "conversations",
  done: "The silence was lifted.",
});

export const freeze = (conversation: string): Action => ({
  label: "Freeze",
  method: "PATCH",
  target: path`/conversations/${conversation}/controls`,
  scope: "conversations",
  done: "The conversation was frozen.",
  confirm: { question: "Freeze this conversation?", effect: "It becomes read-only, and no member can lift that. Notices still arrive." },
  body: () => ({ frozen: true }),
});

export const unfreeze = (conversation: string): Action => ({
  label: "Unfreeze",
  method: "PATCH",
  target: path`/conversations/${conversation}/controls`,
  scope: "conversations",
  done: "The conversation was unfrozen.",
  body: () => ({ frozen: false }),
});

export const changeControls = (c: Conversation): Action => ({
  label: "Change controls",
  method: "PATCH",
  target: path`/conversations/${c.id}/controls`,
  scope: "conversations",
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
  target: path`/users/${user}/suspension`, // also works while a cluster is being upgraded
  targetWithBody: path`/users/${user}/suspension/terms`,
  scope: "users",
  done: (
    <>
      <Name user={user} /> was suspended.
    </>
  ),
  confirm: {
    question: (
      <>
        Suspend <Name user={user} />?
      </>
    ),
    effect: "They are disconnected, and cannot sign in while the suspension lasts. Their messages and devices remain.",
    fields: (
      <>
        <DurationField permanent />
        <label class="wide">
          Reason, for other moderators
          <input name="reason" maxLength={1000} autocomplete="off" />
        </label>
      </>
    ),
  },
  body: (values) => (values.get("reason") ? { ...endOf(values), reason: values.get("reason") } : endOf(values)),
});

export const reinstate = (user: string): Action => ({
  label: "Reinstate",
  method: "DELETE",
  target: path`/users/${user}/suspension`,
  scope: "users",
  done: (
    <>
      <Name user={user} /> was reinstated.
    </>
  ),
});

export const revokeDevice = (user: string, device: Device): Action => ({
  label: "Revoke",
  method: "DELETE",
  target: path`/users/${user}/devices/${device.id}`,
  scope: "users",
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
  scope: "conversations",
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
  scope: "messages",
  done: `Report ${seq} was closed.`,
});

export const reopenReport = (seq: number): Action => ({
  label: "Reopen report",
  method: "DELETE",
  target: path`/reports/${seq}/closure`,
  scope: "messages",
  done: `Report ${seq} was reopened.`,
});
