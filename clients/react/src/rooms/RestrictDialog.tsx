import type { Message } from "@parleychat/client";
import { t } from "../base/i18n.ts";
import { DurationDialog } from "../groups/DurationDialog.tsx";
import { useLive } from "../state/live.ts";
import { Confirm } from "../ui/Dialog.tsx";
import { attempt } from "../ui/Toasts.tsx";
import { BanDialog } from "./BanDialog.tsx";
import { serverNow } from "../base/server-time.ts";

interface Props {
  what: "ban" | "silence" | "block";
  message: Message;
  close: () => void;
}

/** RestrictDialog asks before an action against the sender of a room's message. */
export function RestrictDialog({ what, message: { conversation, from }, close }: Props) {
  const live = useLive("people");
  const name = live.name(from);
  if (what === "ban") return <BanDialog conversation={conversation} user={from} name={name} close={close} />;
  return what === "silence" ? (
    <DurationDialog
      title={t("Silence")}
      text={t("{name} can read, but not write, for this long.", { name })}
      choices={[600, 3_600, 86_400, 604_800]}
      choose={(seconds) => void attempt(live.client.silence(conversation, from, new Date(serverNow() + seconds * 1000)))}
      close={close}
    />
  ) : (
    <Confirm
      title={t("Block {name}?", { name })}
      text={t("You will no longer receive messages from {name}. They won’t be notified.", { name })}
      action={t("Block")}
      act={() => void attempt(live.client.block(from, true))}
      close={close}
    />
  );
}
