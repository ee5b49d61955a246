import type { Attachment, Conversation, EncryptionStatus } from "@parleychat/client";
import {
  actionsOf,
  attempt,
  collapseBlocked,
  deviceChangeText,
  inputKey,
  noteText,
  setPinned,
  t,
  ThreadContext,
  threadOf,
  timelineRows,
  unreadThreadsText,
  useLive,
  type Act,
  type Offers,
  type Row,
  type Timeline,
} from "@parleychat/react/internal";
import { useContext, useEffect, useMemo, useState } from "react";
import { FlatList, StyleSheet, View } from "react-native";
import { IconButton, TextButton } from "../ui/buttons.tsx";
import { Empty, Waiting } from "../ui/Frame.tsx";
import { layout } from "../ui/layout.ts";
import { useColors } from "../ui/theme.ts";
import { MessageMenu } from "./MessageMenu.tsx";
import { OptionsContext } from "./options.ts";
import { DraftRow, MessageRow, Note } from "./rows.tsx";
import { useScrolling } from "./use-scrolling.ts";
import { ViewPhotoContext } from "./Photo.tsx";
import { PhotoViewer } from "./PhotoViewer.tsx";
import { PinBar } from "./PinBar.tsx";
import { ShowThreadContext } from "./thread-navigation.ts";
import { Votes } from "./Votes.tsx";

interface Props {
  conversation: Conversation;
  timeline: Timeline;
  encryption: EncryptionStatus | undefined;
  /** The first message that was unread when the conversation opened, or when the user came back. */
  firstUnread: number | undefined;
  /** Whether the user can see the screen. */
  watched: boolean;
  offers: Offers;
}

/** A loaded timeline. It starts at the first unread message, and marks what the user sees as read. */
export function Messages(given: Props) {
  const { conversation, timeline, encryption, firstUnread, watched, offers } = given;
  const { id, firstUnseen = Infinity } = conversation;
  const { thread, collapseThreads } = timeline.view;
  const input = inputKey(id, thread);
  const showThread = useContext(ShowThreadContext);
  const target = useContext(ThreadContext)?.seq;
  const live = useLive();
  const colors = useColors();
  const { onVerify } = useContext(OptionsContext);
  const [unread, setUnread] = useState(firstUnread);
  useEffect(() => setUnread(firstUnread), [firstUnread]);
  const [menu, setMenu] = useState(0);
  const [photo, viewPhoto] = useState<Attachment>();
  const [votesOf, showVotes] = useState(0);
  // The parent renders whenever the conversation changes. Scrolling renders only this component, and must not render the rows.
  const { shown, flooded } = useMemo(() => collapseBlocked(timeline.items, live), [given, unread]);
  const rows = useMemo(
    () => timelineRows(conversation, timeline, shown, timeline.drafts, unread, encryption?.notices ?? []).reverse(),
    [given, unread],
  );
  const { list, listKey, props, away, seen, skipped, show, showNewest } = useScrolling(timeline, rows, firstUnread, flooded, watched);

  const due = watched && (timeline.unreadUpTo(seen) || (!thread && seen >= firstUnseen));
  useEffect(() => {
    if (due) void timeline.markRead(seen);
  }, [timeline, due, seen, firstUnseen]);

  useEffect(() => {
    if (target) void show(target);
  }, [target]);

  useEffect(
    () =>
      live.subscribe(`sent ${input}`, () => {
        setUnread(undefined);
        void showNewest();
      }),
    [live, input, timeline],
  );

  const act: Act = (what, message, emoji = "") => {
    if (what === "react") void attempt(live.client.react(id, message.seq, emoji));
    if (what === "retry") void attempt(live.client.retryReply(id, message.seq));
    if (what === "pin" || what === "unpin") setPinned(live, message, what === "pin");
    if (what === "close poll") void attempt(live.client.closePoll(id, message.seq));
    if (what === "votes") showVotes(message.seq);
    if (what === "thread") showThread?.(threadOf(message));
    if (what === "edit") live.edit(input, message);
    if (what === "reply") {
      live.edit(input, null);
      live.answer(input, message);
    }
  };
  const context = { conversation, timeline, items: timeline.items, live, offers, act };
  const find = (seq: number | undefined) => (seq ? timeline.message(seq) : undefined);
  const chosen = find(menu);
  const polled = find(votesOf);

  function goTo(seq: number, message = find(seq)) {
    if (collapseThreads && message?.threadOnly) showThread?.(threadOf(message));
    else void show(seq);
  }

  function renderRow(row: Row) {
    if (row.type === "draft")
      return <DraftRow conversation={conversation} draft={row.draft} first={row.first} repliedTo={find(row.draft.replyTo)} />;
    if (row.type === "message" && live.hides(row.message))
      return (
        <Note text={t("Message from a blocked user")}>
          <TextButton label={t("Unblock")} onPress={() => void attempt(live.client.block(row.message.from, false))} />
        </Note>
      );
    if (row.type === "message")
      return (
        <MessageRow
          conversation={conversation}
          message={row.message}
          first={row.first}
          repliedTo={find(row.message.replyTo)}
          actions={actionsOf(row.message, context)}
          show={goTo}
          openMenu={() => setMenu(row.message.seq)}
        />
      );
    if (row.type === "devices")
      return (
        <Note text={deviceChangeText(row.notice, encryption?.unverified ?? [], live)} tone="warn">
          {onVerify && <TextButton label={t("Verify")} color={colors.warn} onPress={() => onVerify(row.notice.user)} />}
        </Note>
      );
    return <Note text={noteText(row, conversation, live)} tone={row.type === "unread" ? "accent" : "plain"} />;
  }

  const elements = useMemo(() => rows.map(renderRow), [rows, colors, onVerify]);
  const more = flooded ? <TextButton label={t("Show more")} onPress={() => void timeline.older()} /> : <Waiting />;
  const older = timeline.partial ? <Note text={t("Older messages will load when you reconnect.")} /> : more;
  const { count } = timeline.unread;
  const unreadThreads = (collapseThreads && conversation.unreadThreads) || [];
  if (rows.length === 0 && !timeline.before) return <Empty text={t("No messages yet")} />;
  return (
    <View style={layout.fill}>
      {offers("pins") && !thread && !!conversation.pinnedMessages && <PinBar conversation={conversation} show={(m) => goTo(m.seq, m)} />}
      {unreadThreads.length > 0 && (
        <View style={{ backgroundColor: colors.accentSoft }}>
          <TextButton
            label={unreadThreadsText(unreadThreads.length)}
            onPress={() => showThread?.({ conversation: id, root: unreadThreads[0]!.root })}
          />
        </View>
      )}
      <FlatList
        key={listKey}
        ref={list}
        {...props}
        inverted
        role="region"
        aria-label={thread ? t("Replies") : t("Messages")}
        data={rows}
        renderItem={({ index }) => <ViewPhotoContext value={viewPhoto}>{elements[index]}</ViewPhotoContext>}
        initialNumToRender={16}
        windowSize={7}
        keyboardShouldPersistTaps="handled"
        contentContainerStyle={styles.content}
        ListFooterComponent={timeline.before ? older : undefined}
      />
      {!!skipped && (
        <View style={[styles.toNewest, styles.toSkipped, { borderColor: colors.line }]}>
          <IconButton
            icon="down"
            label={t("Show earlier unread messages")}
            color={colors.inkSoft}
            backgroundColor={colors.bgRaised}
            onPress={() => void show(skipped)}
          />
        </View>
      )}
      {(away || !!skipped) && (
        <View style={[styles.toNewest, { borderColor: colors.line }]}>
          <IconButton
            icon="down"
            label={count ? t("Jump to latest message, {count} unread", { count }) : t("Jump to latest message")}
            color={count ? colors.onAccent : colors.inkSoft}
            backgroundColor={count ? colors.accent : colors.bgRaised}
            onPress={() => void showNewest()}
          />
        </View>
      )}
      {photo && (
        <PhotoViewer
          key={photo.media}
          first={photo}
          timeline={timeline}
          actionsOf={(m) => actionsOf(m, context)}
          close={() => viewPhoto(undefined)}
        />
      )}
      {polled?.poll && <Votes message={polled} poll={polled.poll} close={() => showVotes(0)} />}
      {chosen && <MessageMenu conversation={conversation} message={chosen} actions={actionsOf(chosen, context)} close={() => setMenu(0)} />}
    </View>
  );
}

const styles = StyleSheet.create({
  content: { paddingVertical: 8 },
  toNewest: { position: "absolute", end: 12, bottom: 12, borderRadius: 23, borderWidth: 1 },
  toSkipped: { bottom: 66, transform: [{ rotate: "180deg" }] },
});
