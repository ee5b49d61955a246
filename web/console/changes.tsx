// Every change that the console can make.
import type { Action } from "./Actions.tsx";
import { path } from "./api.ts";
import type { Device } from "./types.ts";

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
    effect: "They are removed, and cannot come back until you lift the ban. Their invitations are revoked.",
  },
});

export const liftBan = (conversation: string, user: string): Action => ({
  label: "Lift ban",
  method: "DELETE",
  target: path`/conversations/${conversation}/bans/${user}`,
  done: "The ban was lifted.",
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
