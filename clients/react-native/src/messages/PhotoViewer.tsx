import type { Attachment, Draft, Message } from "@parleychat/client";
import { t, useLanguage, useLive, type MessageActions, type Timeline } from "@parleychat/react/internal";
import { useState } from "react";
import { StyleSheet, View } from "react-native";
import { IconButton, TextButton } from "../ui/buttons.tsx";
import { Dialog } from "../ui/Dialog.tsx";
import { layout } from "../ui/layout.ts";
import { isPhoto } from "./Attachments.tsx";
import { ForwardPhoto } from "./ForwardPhoto.tsx";
import { ZoomedPhoto } from "./ZoomedPhoto.tsx";

interface Props {
  first: Attachment;
  timeline: Timeline;
  actionsOf: (message: Message) => MessageActions;
  close: () => void;
}

function photosIn({ items, drafts }: Timeline) {
  const messages: (Message | Draft)[] = [...items.filter((item) => item.type === "message"), ...drafts];
  return messages.flatMap((message) => (message.attachments ?? []).filter(isPhoto).map((photo) => ({ message, photo })));
}

/** Shows the loaded photos of a timeline on the whole screen, one at a time. */
export function PhotoViewer({ first, timeline, actionsOf, close }: Props) {
  const { dir } = useLanguage();
  const live = useLive();
  const [all] = useState(() => photosIn(timeline).filter(({ message }) => !("from" in message && live.hides(message))));
  const [at, setAt] = useState(() => {
    const index = all.findIndex(({ photo }) => photo.media === first.media);
    // A draft's photo gets another ID when it is sent.
    return index >= 0 ? index : all.findIndex(({ photo }) => photo.size === first.size && photo.thumbnail === first.thumbnail);
  });
  const [forwarding, setForwarding] = useState(false);
  const shown = all[at];
  if (!shown) return null;
  const stored = "from" in shown.message ? shown.message : undefined;
  const actions = stored && actionsOf(stored);
  const go = (step: number) => setAt(Math.min(all.length - 1, Math.max(0, at + step)));
  const reply = () => {
    close();
    actions?.reply?.();
  };
  return (
    <Dialog label={t("Photo")} backgroundColor="black" close={close}>
      <View style={[layout.row, styles.bar]}>
        {actions?.reply && <TextButton label={t("Reply")} color="white" onPress={reply} />}
        {actions?.forward && <TextButton label={t("Forward")} color="white" onPress={() => setForwarding(true)} />}
        <View style={layout.fill} />
        <IconButton icon="close" label={t("Close")} color="white" onPress={close} />
      </View>
      <ZoomedPhoto
        key={at}
        conversation={shown.message.conversation}
        photo={shown.photo}
        swiped={(step) => go(dir === "rtl" ? -step : step)}
      />
      {all.length > 1 && (
        <View style={[layout.row, styles.bar]}>
          <TextButton label={t("Previous")} color="white" disabled={at === 0} onPress={() => go(-1)} />
          <TextButton label={t("Next")} color="white" disabled={at === all.length - 1} onPress={() => go(1)} />
        </View>
      )}
      {forwarding && stored && <ForwardPhoto message={stored} close={() => setForwarding(false)} done={close} />}
    </Dialog>
  );
}

const styles = StyleSheet.create({ bar: { alignSelf: "stretch", justifyContent: "space-between", marginHorizontal: 12 } });
