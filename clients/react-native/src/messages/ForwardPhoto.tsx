import type { Conversation, Message } from "@parleychat/client";
import { attempt, may, t, useLive } from "@parleychat/react/internal";
import { useState } from "react";
import { Banner } from "../ui/Banner.tsx";
import { TextButton } from "../ui/buttons.tsx";
import { Choice } from "../ui/Choice.tsx";
import { Sheet } from "../ui/Sheet.tsx";

const shownMax = 50; // conversations

/** Forwards a message with photos to one of the most recent conversations. */
export function ForwardPhoto({ message, close, done }: { message: Message; close: () => void; done: () => void }) {
  const live = useLive("people");
  const [chosen, choose] = useState<Conversation>();
  const targets = live.list().filter((c) => may.attach(c));
  const exposed = live.client.conversation(message.conversation)?.encrypted && chosen && !chosen.encrypted;
  async function send() {
    done();
    if (chosen) await attempt(live.client.forward(message.conversation, message.seq, chosen.id));
  }
  const footer = (
    <>
      {exposed && <Banner text={t("The server can read what you forward to a conversation without a lock.")} urgent />}
      <TextButton label={t("Send")} disabled={!chosen} onPress={() => void send()} />
    </>
  );
  return (
    <Sheet title={t("Forward")} close={close} footer={footer}>
      {targets.slice(0, shownMax).map((c) => (
        <Choice key={c.id} radio label={live.face(c).name} checked={c.id === chosen?.id} onPress={() => choose(c)} />
      ))}
    </Sheet>
  );
}
