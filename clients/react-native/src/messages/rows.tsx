// The three kinds of row in a conversation: a message, a draft, and a note in the middle.
import type { Conversation, Draft, Message } from "@parleychat/client";
import {
  attempt,
  hasThread,
  may,
  quotedBy,
  refusalText,
  t,
  tickOf,
  uploadText,
  useDraftActions,
  useLive,
  useThreadRoot,
  type MessageActions,
} from "@parleychat/react/internal";
import type { ReactNode } from "react";
import { ActivityIndicator, Pressable, StyleSheet, View } from "react-native";
import { TextButton } from "../ui/buttons.tsx";
import { Label } from "../ui/Label.tsx";
import { layout } from "../ui/layout.ts";
import { useColors } from "../ui/theme.ts";
import { Bubble } from "./Bubble.tsx";
import { Quote } from "./Quote.tsx";
import { Reactions } from "./Reactions.tsx";
import { ThreadSummary } from "./ThreadSummary.tsx";

interface Shared {
  conversation: Conversation;
  first: boolean;
  repliedTo: Message | null | undefined;
}

interface MessageProps extends Shared {
  message: Message;
  actions: MessageActions;
  show: (seq: number) => void;
  openMenu: () => void;
}

export function MessageRow({ conversation, message, first, repliedTo, actions, show, openMenu }: MessageProps) {
  const live = useLive();
  const colors = useColors();
  const { seq, from, own, notice, deleted } = message;
  const replyTo = quotedBy(message, useThreadRoot(conversation.id));
  const noticeText = () => (from ? t("Notice from {name}", { name: live.person(from).name }) : t("Notice"));
  const stop = () => void attempt(live.client.stopReply(conversation.id, seq), { too_late: t("This reply has already ended.") });
  const quote = !!replyTo && !deleted && (
    <Pressable role="button" accessibilityHint={t("Replying to")} style={styles.quote} onPress={() => show(replyTo)} onLongPress={openMenu}>
      <Quote message={repliedTo} />
    </Pressable>
  );
  return (
    <Bubble
      message={message}
      first={first}
      mark={own && !notice ? tickOf(conversation, message) : undefined}
      sender={conversation.kind !== "direct" && !own && !notice && !live.nameless(message) ? live.person(from) : undefined}
      origin={notice ? noticeText() : message.forwarded ? t("Forwarded") : ""}
      quote={quote}
      openMenu={openMenu}
      viewVotes={actions.viewVotes}
    >
      {message.reactions.length > 0 && <Reactions message={message} react={actions.react} />}
      {actions.openThread && hasThread(message) && (
        <ThreadSummary message={message} conversation={conversation} open={actions.openThread} />
      )}
      {!!message.streaming && (
        <View style={[layout.row, styles.status]}>
          <ActivityIndicator aria-label={t("Writing")} color={colors.accent} />
          {may.write(conversation) && <TextButton label={t("Stop")} onPress={stop} />}
        </View>
      )}
      {message.failed && !deleted && (
        <Status text={message.text ? t("The reply failed") : ""} color={colors.danger}>
          {actions.retry && <TextButton label={t("Try again")} onPress={actions.retry} />}
        </Status>
      )}
    </Bubble>
  );
}

export function DraftRow({ conversation, draft, first, repliedTo }: Shared & { draft: Draft }) {
  const live = useLive();
  const { danger, inkSoft } = useColors();
  const { status, upload } = draft;
  const replyTo = quotedBy(draft, useThreadRoot(conversation.id));
  const { retry, edit, discard, sendFirst } = useDraftActions(live, conversation, draft, repliedTo);
  const editButton = edit && <TextButton label={t("Edit")} onPress={edit} />;
  const quote = !!replyTo && (
    <View style={styles.quote}>
      <Quote message={repliedTo} />
    </View>
  );
  return (
    <Bubble message={draft} first={first} mark={status} quote={quote}>
      {status === "failed" && (
        <Status text={refusalText(draft, conversation)} color={danger}>
          {retry && <TextButton label={t("Resend")} onPress={retry} />}
          {editButton}
          <TextButton label={t("Discard")} color={danger} onPress={discard!} />
        </Status>
      )}
      {status === "queued" && upload && (
        <Status text={uploadText(upload, live)} color={inkSoft}>
          <TextButton label={t("Cancel upload")} onPress={discard!} />
        </Status>
      )}
      {sendFirst && (
        <Status text={t("Waiting for the file above.")} color={inkSoft}>
          <TextButton label={t("Send first")} onPress={sendFirst} />
        </Status>
      )}
      {status === "queued" && !upload && discard && (
        <View style={[layout.row, styles.status]}>
          {editButton}
          <TextButton label={t("Don’t send")} color={danger} onPress={discard!} />
        </View>
      )}
    </Bubble>
  );
}

function Status({ text, color, children }: { text: string; color: string; children: ReactNode }) {
  return (
    <View style={[layout.row, styles.status]}>
      <Label size={13} color={color}>
        {text}
      </Label>
      <View style={layout.row}>{children}</View>
    </View>
  );
}

export function Note({ text, tone = "plain", children }: { text: string; tone?: "plain" | "accent" | "warn"; children?: ReactNode }) {
  const colors = useColors();
  const [color, backgroundColor] = {
    plain: [colors.inkSoft, colors.chip],
    accent: [colors.accent, colors.accentSoft],
    warn: [colors.warn, colors.warnSoft],
  }[tone];
  return (
    <View style={[styles.note, { backgroundColor }]}>
      <Label size={13} centered color={color}>
        {text}
      </Label>
      {children}
    </View>
  );
}

const styles = StyleSheet.create({
  quote: { marginTop: 4, marginBottom: 2 },
  status: { flexWrap: "wrap", justifyContent: "flex-end", maxWidth: "100%", gap: 0, paddingStart: 8, paddingTop: 2 },
  note: { alignSelf: "center", maxWidth: "86%", marginTop: 10, paddingVertical: 4, paddingHorizontal: 12, borderRadius: 13 },
});
