import { useState } from "react";
import { isRoom, type Conversation } from "@parleychat/client";
import { t } from "../base/i18n.ts";
import { linkOf } from "../groups/invitation.ts";
import { useLive } from "../state/live.ts";
import { Confirm } from "../ui/Dialog.tsx";
import { Icon } from "../ui/Icon.tsx";
import { attempt, toast } from "../ui/Toasts.tsx";

/** Returns the invitation code of a public channel: its ID and 16 zero bytes, in base64url. */
function publicCode(id: string): string {
  const bytes = id.padEnd(64, "0").replace(/../g, (hex) => String.fromCharCode(parseInt(hex, 16)));
  return btoa(bytes).replaceAll("+", "-").replaceAll("/", "_").replace("=", "");
}

/** RoomChoices offers a public channel's link, and lets an owner make a room if the operator allows that. */
export function RoomChoices({ conversation: c }: { conversation: Conversation }) {
  const { client } = useLive();
  const [asking, ask] = useState(false);
  const isPublic = !!c.controls?.public;
  const setPublic = (on: boolean) => void attempt(client.control(c.id, { public: on }));
  const toggleWriting = () => {
    const least = isRoom(c) ? "default" : "member";
    void attempt(client.control(c.id, { permissions: { send: least, delete: least } }));
  };
  const copy = async () => {
    try {
      await navigator.clipboard.writeText(linkOf(publicCode(c.id)));
      toast(t("Link copied"));
    } catch {
      toast(t("Couldn’t copy to the clipboard."));
    }
  };
  return (
    <>
      {client.supports("owner_rooms") && c.may?.includes("set_permissions") && (
        <>
          <button className="option" role="switch" aria-checked={isRoom(c)} onClick={toggleWriting}>
            <Icon name="chat" />
            <span>{t("Followers can write")}</span>
            <span className="toggle" />
          </button>
          <button className="option" role="switch" aria-checked={isPublic} onClick={() => (isPublic ? setPublic(false) : ask(true))}>
            <Icon name="people" />
            <span>{t("Anyone can join")}</span>
            <span className="toggle" />
          </button>
        </>
      )}
      {isPublic && (
        <button className="option" onClick={() => void copy()}>
          <Icon name="link" />
          <span>{t("Copy link")}</span>
        </button>
      )}
      {asking && (
        <Confirm
          title={t("Make this channel public?")}
          text={t("Any user can then join without an invitation and read all messages, including earlier ones.")}
          action={t("Make public")}
          act={() => setPublic(true)}
          close={() => ask(false)}
        />
      )}
    </>
  );
}
