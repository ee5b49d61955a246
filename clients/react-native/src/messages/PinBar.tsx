import type { Conversation, Message } from "@parleychat/client";
import { listTime, may, sentAt, setPinned, summary, t, useLive, usePinBar } from "@parleychat/react/internal";
import { useState } from "react";
import { Pressable, StyleSheet, View } from "react-native";
import { IconButton, TextButton } from "../ui/buttons.tsx";
import { Icon } from "../ui/Icon.tsx";
import { Label } from "../ui/Label.tsx";
import { layout } from "../ui/layout.ts";
import { Sheet, SheetRow } from "../ui/Sheet.tsx";
import { useColors } from "../ui/theme.ts";

/** Shows one pinned message at a time, and opens the list of all. */
export function PinBar({ conversation, show }: { conversation: Conversation; show: (message: Message) => void }) {
  const live = useLive("people");
  const { accent, bg, line } = useColors();
  const { messages, current, title, advance } = usePinBar(conversation.id);
  const [listing, setListing] = useState(false);
  if (!current) return null;
  return (
    <View style={[layout.row, styles.bar, { backgroundColor: bg, borderColor: line }]}>
      <Pressable
        role="button"
        style={[layout.row, layout.fill, styles.current]}
        onPress={() => {
          show(current);
          advance();
        }}
      >
        <Icon name="pin" size={20} color={accent} />
        <View style={layout.lines}>
          <Label size={12} bold color={accent}>
            {title}
          </Label>
          <Label size={14} numberOfLines={1}>
            {summary(current, live)}
          </Label>
        </View>
      </Pressable>
      <IconButton icon="list" label={t("Pinned messages")} onPress={() => setListing(true)} />
      {listing && (
        <Sheet title={t("Pinned messages")} close={() => setListing(false)}>
          {messages.map((m) => (
            <SheetRow
              key={m.seq}
              face={{ ...live.person(m.from), id: m.from }}
              heading={`${m.notice ? t("Notice") : live.name(m.from)} · ${listTime(sentAt(m))}`}
              text={summary(m, live)}
              onPress={() => {
                setListing(false);
                show(m);
              }}
            >
              {may.pin(conversation) && <TextButton label={t("Unpin")} onPress={() => setPinned(live, m, false)} />}
            </SheetRow>
          ))}
        </Sheet>
      )}
    </View>
  );
}

const styles = StyleSheet.create({
  bar: { paddingEnd: 8, borderBottomWidth: 1 },
  current: { gap: 12, paddingVertical: 6, paddingStart: 18 },
});
