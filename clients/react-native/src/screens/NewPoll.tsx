import type { Conversation } from "@parleychat/client";
import { pollLimits, t, usePollForm } from "@parleychat/react/internal";
import { StyleSheet, TextInput, View, type TextInputProps } from "react-native";
import { Banner } from "../ui/Banner.tsx";
import { TextButton } from "../ui/buttons.tsx";
import { Choice } from "../ui/Choice.tsx";
import { Label } from "../ui/Label.tsx";
import { Sheet } from "../ui/Sheet.tsx";
import { useColors, usePalette } from "../ui/theme.ts";

/** The form that sends a poll. */
export function NewPoll({ conversation, close, sent }: { conversation: Conversation; close: () => void; sent: () => void }) {
  const form = usePollForm(conversation, () => {
    close();
    sent();
  });
  const footer = (
    <>
      {!!form.failure && <Banner text={form.failure} urgent />}
      <TextButton label={t("Send")} disabled={!form.canSend} onPress={() => void form.send()} />
    </>
  );
  return (
    <Sheet title={t("Create a poll")} close={close} footer={footer}>
      <Heading text={t("Question")} />
      <Field aria-label={t("Question")} maxLength={pollLimits.question} value={form.question} onChangeText={form.setQuestion} />
      <Heading text={t("Options")} />
      {form.options.map((option, index) => (
        <Field
          key={index}
          aria-label={t("Option {number}", { number: index + 1 })}
          placeholder={t("Add an option")}
          maxLength={pollLimits.option}
          value={option}
          onChangeText={(text) => form.setOption(index, text)}
        />
      ))}
      {form.switches.map(({ label, on, toggle }) => (
        <Choice key={label} label={label} checked={on} onPress={toggle} />
      ))}
      <Heading text={t("Duration")} />
      <View role="radiogroup" aria-label={t("Duration")}>
        {form.durations.map(({ seconds, label }) => (
          <Choice key={seconds} radio label={label} checked={seconds === form.duration} onPress={() => form.setDuration(seconds)} />
        ))}
      </View>
    </Sheet>
  );
}

function Heading({ text }: { text: string }) {
  return (
    <Label size={13} bold color={useColors().inkSoft} style={styles.heading}>
      {text}
    </Label>
  );
}

function Field(props: TextInputProps) {
  const { colors, dark } = usePalette();
  return (
    <TextInput
      {...props}
      placeholderTextColor={colors.inkSoft}
      keyboardAppearance={dark ? "dark" : "light"}
      style={[styles.field, { color: colors.ink, backgroundColor: colors.bg, borderColor: colors.line }]}
    />
  );
}

const styles = StyleSheet.create({
  heading: { alignSelf: "flex-start", marginHorizontal: 18, marginVertical: 6 },
  field: { minHeight: 44, marginHorizontal: 18, marginBottom: 6, paddingHorizontal: 14, borderWidth: 1, borderRadius: 12, fontSize: 16 },
});
