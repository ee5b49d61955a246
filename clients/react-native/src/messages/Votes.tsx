import type { Message, Poll, PollOption } from "@parleychat/client";
import { t, useVoters, votesText } from "@parleychat/react/internal";
import { StyleSheet, View } from "react-native";
import { Avatar } from "../ui/Avatar.tsx";
import { TextButton } from "../ui/buttons.tsx";
import { Label } from "../ui/Label.tsx";
import { layout } from "../ui/layout.ts";
import { Sheet } from "../ui/Sheet.tsx";
import { useColors } from "../ui/theme.ts";

/** Lists who chose each option of a poll. */
export function Votes({ message, poll, close }: { message: Message; poll: Poll; close: () => void }) {
  return (
    <Sheet title={t("Votes")} close={close}>
      {poll.options.map((option, index) => (
        <Voters key={index} message={message} option={option} index={index} />
      ))}
    </Sheet>
  );
}

function Voters({ message, option, index }: { message: Message; option: PollOption; index: number }) {
  const { inkSoft, line } = useColors();
  const { people, more } = useVoters(message, option, index);
  return (
    <View style={[styles.option, { borderColor: line }]}>
      <View style={layout.row}>
        <View style={layout.lines}>
          <Label role="heading" bold>
            {option.text}
          </Label>
        </View>
        <Label size={13} color={inkSoft}>
          {votesText(option.count)}
        </Label>
      </View>
      {people.map((person) => (
        <View key={person.user} style={[layout.row, styles.person]}>
          <Avatar id={person.user} {...person} size={30} />
          <Label numberOfLines={1}>{person.name}</Label>
        </View>
      ))}
      {more && <TextButton label={t("Show more")} onPress={more} />}
    </View>
  );
}

const styles = StyleSheet.create({
  option: { gap: 10, paddingVertical: 12, paddingHorizontal: 18, borderTopWidth: 1 },
  person: { gap: 12 },
});
