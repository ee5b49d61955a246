import type { Conversation } from "@parleychat/client";
import { useComposer, type ComposerState } from "@parleychat/react/hooks";
import {
  attempt,
  closedText,
  inputDirection,
  inputKey,
  isAdmin,
  may,
  mentionable,
  t,
  useConversationId,
  useFeatures,
  useLanguage,
  useLive,
  useProvided,
  useSlowMode,
  useThreadRoot,
} from "@parleychat/react/internal";
import { useEffect, useRef, useState, type ComponentRef, type ReactElement } from "react";
import { Platform, StyleSheet, TextInput, View, type ViewProps } from "react-native";
import { Quote } from "../messages/Quote.tsx";
import type { PickedFile } from "../picked-file.ts";
import { Banner } from "../ui/Banner.tsx";
import { IconButton, TextButton } from "../ui/buttons.tsx";
import { Directed } from "../ui/Frame.tsx";
import { Icon } from "../ui/Icon.tsx";
import { Label } from "../ui/Label.tsx";
import { layout } from "../ui/layout.ts";
import { useColors, usePalette } from "../ui/theme.ts";
import { PickedFiles } from "./PickedFiles.tsx";
import { usePickedFiles } from "./use-picked-files.ts";
import { Choice } from "../ui/Choice.tsx";
import { NewPoll } from "./NewPoll.tsx";
import { PendingLink } from "./PendingLink.tsx";

/** The props of `Composer`. */
export interface ComposerProps extends Pick<ViewProps, "style"> {
  /** The conversation's ID, or `external:` and its external ID. */
  conversation: string;
  /** Adds a button that calls it to attach files. Pass `pickPhotos` of `@parleychat/react-native/photos`, or your own picker. */
  pickFiles?: (() => Promise<readonly PickedFile[]>) | undefined;
}

/** The input of a conversation, or the reason why the user cannot write there. */
export function Composer({ conversation: reference, pickFiles, style }: ComposerProps): ReactElement | null {
  const { id } = useConversationId(reference);
  const client = useProvided(id, "connection", "minute")?.client;
  const conversation = client?.conversation(id);
  const { bg, line } = useColors();
  const thread = useThreadRoot(id);
  if (!conversation || client?.connection.status === "stopped") return null;
  return (
    <Directed style={[styles.composer, { backgroundColor: bg, borderColor: line }, style]}>
      {may.writeIn(conversation, thread) ? (
        <Input key={id} conversation={conversation} pickFiles={pickFiles} />
      ) : (
        <Closed conversation={conversation} />
      )}
    </Directed>
  );
}

/** It is no `Banner`, which a screen reader would announce every second. */
function SlowMode({ seconds, until }: { seconds: number; until: Date | undefined }) {
  const text = useSlowMode(seconds, until);
  const { inkSoft } = useColors();
  return (
    <View role="timer" style={styles.slowMode}>
      <Label size={13} centered color={inkSoft}>
        {text}
      </Label>
    </View>
  );
}

function Input({ conversation, pickFiles }: { conversation: Conversation } & Pick<ComposerProps, "pickFiles">) {
  const live = useLive();
  const { colors, dark } = usePalette();
  const { dir } = useLanguage();
  const offers = useFeatures();
  const thread = useThreadRoot(conversation.id);
  const key = inputKey(conversation.id, thread);
  const [polling, setPolling] = useState(false);
  const composer = useComposer(conversation.id, { linkPreviews: offers("linkPreviews") });
  const picked = usePickedFiles(conversation, composer);
  const input = useRef<ComponentRef<typeof TextInput>>(null);
  const { editing, replyTo } = composer;
  const withFiles = !editing && picked.files.length > 0;
  const label = thread ? t("Reply in thread") : t("Message");
  const polls = offers("polls") && may.poll(conversation) && !editing && !withFiles && !composer.text;
  const writingDirection = inputDirection(composer.text, () => mentionable(conversation, conversation.members, live));
  const error = composer.error || picked.error;
  const slowMode = isAdmin(conversation) ? 0 : conversation.controls?.slowMode;

  // The menu that chose the message still has the focus until it has closed.
  useEffect(() => {
    if (!editing && !replyTo) return;
    const timer = setTimeout(() => input.current?.focus(), 100);
    return () => clearTimeout(timer);
  }, [editing, replyTo]);

  const sent = () => live.changed(`sent ${key}`);
  async function send() {
    await (withFiles ? picked.send() : composer.send());
    if (!editing) sent();
  }

  return (
    <>
      {!!slowMode && <SlowMode seconds={slowMode} until={conversation.nextSendAt} />}
      {!!error && <Banner text={error} urgent />}
      {(editing ?? replyTo) && <Subject composer={composer} />}
      {withFiles && <PickedFiles files={picked.files} remove={picked.remove} />}
      {withFiles && !!picked.warning && <Banner text={picked.warning} urgent />}
      {withFiles && picked.files.some((file) => file.original) && (
        <Choice label={t("Original quality")} checked={picked.original} onPress={() => picked.setOriginal(!picked.original)} />
      )}
      {composer.link && !withFiles && <PendingLink link={composer.link} />}
      {!!thread && !editing && (
        <Choice
          label={t("Also send to the chat")}
          checked={live.alsoToChat(key)}
          onPress={() => live.setAlsoToChat(key, !live.alsoToChat(key))}
        />
      )}
      {polling && <NewPoll conversation={conversation} close={() => setPolling(false)} sent={sent} />}
      <View style={styles.controls}>
        {pickFiles && !editing && may.attach(conversation) && (
          <IconButton icon="clip" label={t("Attach files")} disabled={picked.busy} onPress={() => void picked.add(pickFiles)} />
        )}
        <TextInput
          ref={input}
          multiline
          numberOfLines={Platform.OS === "web" ? 1 : undefined}
          aria-label={editing ? t("Edit message") : label}
          placeholder={withFiles ? t("Caption") : label}
          placeholderTextColor={colors.inkSoft}
          keyboardAppearance={dark ? "dark" : "light"}
          style={[
            styles.input,
            dir === "rtl" && styles.rightToLeft,
            { color: colors.ink, backgroundColor: colors.bgSunken },
            Platform.OS === "ios" && { writingDirection },
          ]}
          {...(Platform.OS === "web" && { dir: writingDirection })}
          value={composer.text}
          onChangeText={composer.setText}
        />
        {polls && <IconButton icon="poll" label={t("Create a poll")} onPress={() => setPolling(true)} />}
        <IconButton
          icon={editing ? "check" : "send"}
          label={editing ? t("Save") : t("Send")}
          color={colors.onAccent}
          backgroundColor={colors.accent}
          disabled={withFiles ? picked.busy : !composer.canSend}
          onPress={() => void send()}
        />
      </View>
    </>
  );
}

/** The message that the user is editing or replying to. */
function Subject({ composer: { editing, replyTo, setEditing, setReplyTo } }: { composer: ComposerState }) {
  const { accent } = useColors();
  return (
    <View style={[layout.row, styles.subject]}>
      <Icon name={editing ? "pencil" : "reply"} color={accent} label={editing ? t("Edit message") : t("Replying to")} />
      <Quote message={editing ?? replyTo} />
      <IconButton
        icon="close"
        label={editing ? t("Cancel editing") : t("Cancel reply")}
        onPress={() => (editing ? setEditing(null) : setReplyTo(null))}
      />
    </View>
  );
}

function Closed({ conversation }: { conversation: Conversation }) {
  const live = useLive("people");
  const { inkSoft } = useColors();
  const blocked = conversation.blocked && conversation.peer?.user;
  return (
    <View style={[layout.row, layout.center, styles.closed]}>
      <Label size={14} centered color={inkSoft}>
        {closedText(conversation, live)}
      </Label>
      {!!blocked && <TextButton label={t("Unblock")} onPress={() => void attempt(live.client.block(blocked, false))} />}
    </View>
  );
}

const styles = StyleSheet.create({
  slowMode: { paddingTop: 6 },
  composer: { borderTopWidth: 1 },
  controls: { flexDirection: "row", alignItems: "flex-end", gap: 6, padding: 8 },
  input: {
    flex: 1,
    minHeight: 44,
    maxHeight: 140,
    paddingTop: 12,
    paddingBottom: 12,
    paddingHorizontal: 16,
    borderRadius: 22,
    fontSize: 16,
  },
  rightToLeft: { textAlign: "right" },
  subject: { gap: 12, paddingTop: 8, paddingStart: 20, paddingEnd: 8 },
  closed: { minHeight: 60, paddingHorizontal: 16 },
});
