import type { Draft, Message } from "@parleychat/client";
import { clockTime, hueOf, markText, sentAt, t, useLive, type Mark, type Person, writtenAt } from "@parleychat/react/internal";
import type { ReactNode } from "react";
import { Pressable, StyleSheet, View } from "react-native";
import { Avatar } from "../ui/Avatar.tsx";
import { Icon, Ticks } from "../ui/Icon.tsx";
import { Label } from "../ui/Label.tsx";
import { layout } from "../ui/layout.ts";
import { usePalette } from "../ui/theme.ts";
import { isPhoto } from "./Attachments.tsx";
import { Content } from "./Content.tsx";

interface Props {
  message: Message | Draft;
  /** Whether it is the first of several from one sender. */
  first: boolean;
  /** Set for the user's own messages. */
  mark: Mark | undefined;
  /** Set for other people's messages in a group. */
  sender?: Person | undefined;
  /** Says that it is a notice, or forwarded. */
  origin?: string;
  quote: ReactNode;
  openMenu?: () => void;
  viewVotes?: (() => void) | undefined;
  /** Shown below the bubble. */
  children: ReactNode;
}

/** The layout that messages and drafts share. */
export function Bubble({ message, first, mark, sender, origin, quote, openMenu, viewVotes, children }: Props) {
  const { colors, names } = usePalette();
  const softColor = mark ? colors.ownInkSoft : colors.inkSoft;
  const corner = first && (mark ? styles.ownCorner : styles.otherCorner);
  const wide = message.attachments?.some(isPhoto) && styles.withPhotos;
  // An accessible view would hide the links and photos in it from VoiceOver. The time is the menu's button instead.
  return (
    <View style={[styles.row, first && styles.first]}>
      {sender && <View style={styles.avatar}>{first && <Avatar id={sender.user} {...sender} size={30} />}</View>}
      <View style={[layout.fill, mark ? styles.own : styles.other]}>
        <Pressable
          accessible={false}
          tabIndex={-1}
          style={[styles.bubble, corner, wide, { backgroundColor: mark ? colors.own : colors.other }]}
          onLongPress={openMenu}
        >
          {sender && first && (
            <Label size={13} bold numberOfLines={1} color={names[hueOf(sender.user)]} style={styles.heading}>
              {sender.name}
            </Label>
          )}
          {!!origin && (
            <Label size={13} color={softColor} style={styles.heading}>
              {origin}
            </Label>
          )}
          {quote}
          <Content message={message} softColor={softColor} viewVotes={viewVotes} onLongPress={openMenu} />
          <Time message={message} mark={mark} color={softColor} openMenu={openMenu} />
        </Pressable>
        {children}
      </View>
    </View>
  );
}

function Time({ message, mark, color, openMenu }: Pick<Props, "message" | "mark" | "openMenu"> & { color: string }) {
  const live = useLive();
  const stored = "from" in message ? message : undefined;
  const time = clockTime("from" in message ? sentAt(message) : writtenAt(message));
  const text = stored?.editedAt && !stored.deleted ? `${t("edited")} ${time}` : time;
  const ticks = stored?.deleted ? undefined : mark;
  const named = !stored || !live.nameless(stored);
  const who = stored?.notice ? t("Notice") : live.name(stored?.from ?? live.client.user);
  return (
    <Pressable
      role="button"
      aria-label={[named && who, text, stored?.pinned && t("Pinned message"), ticks && markText(ticks), openMenu && t("Message options")]
        .filter(Boolean)
        .join(", ")}
      disabled={!openMenu}
      hitSlop={8}
      style={[layout.row, styles.time]}
      onPress={openMenu}
    >
      {stored?.pinned && <Icon name="pin" size={13} color={color} />}
      <Label size={11} color={color}>
        {text}
      </Label>
      {ticks && <Ticks mark={ticks} color={color} />}
    </Pressable>
  );
}

const styles = StyleSheet.create({
  row: { flexDirection: "row", paddingHorizontal: 10, paddingTop: 2 },
  first: { paddingTop: 8 },
  avatar: { width: 36, alignItems: "flex-start" },
  own: { alignItems: "flex-end", paddingStart: 48 },
  other: { alignItems: "flex-start", paddingEnd: 32 },
  bubble: { maxWidth: "100%", gap: 2, paddingHorizontal: 10, paddingTop: 6, paddingBottom: 4, borderRadius: 16 },
  withPhotos: { width: 260 },
  ownCorner: { borderTopEndRadius: 4 },
  otherCorner: { borderTopStartRadius: 4 },
  heading: { alignSelf: "flex-start" },
  time: { alignSelf: "flex-end", gap: 3 },
});
