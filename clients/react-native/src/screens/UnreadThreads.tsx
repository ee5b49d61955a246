import type { Conversation, ConversationId } from "@parleychat/client";
import { useUnreadThreads, type ListedThread } from "@parleychat/react/hooks";
import { formatBadge, markThreadsRead, t, useLive, useRootText } from "@parleychat/react/internal";
import { useState } from "react";
import { Pressable, StyleSheet, View } from "react-native";
import { Badge } from "../ui/Badge.tsx";
import { TextButton } from "../ui/buttons.tsx";
import { Icon } from "../ui/Icon.tsx";
import { Label } from "../ui/Label.tsx";
import { layout } from "../ui/layout.ts";
import { Sheet, SheetRow } from "../ui/Sheet.tsx";

const pageSize = 20; // each row may have to fetch its root

interface Props {
  filter: ((conversation: Conversation) => boolean) | undefined;
  go: (id: ConversationId) => void;
}

/** A line above the conversations while a thread is unread, which opens the list of those. */
export function UnreadThreads({ filter, go }: Props) {
  const threads = useUnreadThreads().filter(({ conversation }) => !filter || filter(conversation));
  return threads.length > 0 ? <Line threads={threads} go={go} /> : null;
}

function Line({ threads, go }: Pick<Props, "go"> & { threads: readonly ListedThread[] }) {
  const live = useLive();
  const [shown, setShown] = useState(0); // rows of the list, which is closed at 0
  function open({ conversation, root }: ListedThread) {
    setShown(0);
    live.requestThread({ conversation: conversation.id, root });
    go(conversation.id);
  }
  return (
    <>
      <Pressable role="button" style={[layout.row, styles.line]} onPress={() => setShown(pageSize)}>
        <Icon name="thread" />
        <View style={layout.lines}>
          <Label bold>{t("Unread threads")}</Label>
        </View>
        <Badge text={formatBadge(threads.length)} label={formatBadge(threads.length)} />
      </Pressable>
      {shown > 0 && (
        <Sheet
          title={t("Unread threads")}
          close={() => setShown(0)}
          footer={<TextButton label={t("Mark all as read")} onPress={() => markThreadsRead(live, threads)} />}
        >
          {threads.slice(0, shown).map((thread) => (
            <ThreadRow key={`${thread.conversation.id} ${thread.root}`} thread={thread} open={() => open(thread)} />
          ))}
          {threads.length > shown && <TextButton label={t("Show more")} onPress={() => setShown(shown + pageSize)} />}
        </Sheet>
      )}
    </>
  );
}

function ThreadRow({ thread: { conversation, root, count }, open }: { thread: ListedThread; open: () => void }) {
  const face = useLive("people").face(conversation);
  const text = useRootText(conversation.id, root);
  return (
    <SheetRow face={face} heading={face.name} text={text} onPress={open}>
      <Badge text={formatBadge(count)} label={`${formatBadge(count)} ${t("unread")}`} />
    </SheetRow>
  );
}

const styles = StyleSheet.create({ line: { minHeight: 48, gap: 25, paddingStart: 29, paddingEnd: 16 } });
