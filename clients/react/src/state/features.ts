import { createContext, useContext } from "react";

/** Switches for the components. All but `sound` and `userIds` are on by default. They do not restrict what the server accepts. */
export interface Features {
  /** Attaching, pasting and dropping files. */
  attachments?: boolean | undefined;
  /** Deleting messages and clearing a chat. */
  deleting?: boolean | undefined;
  /** The pane with a conversation's members and settings, and the profiles of senders. */
  details?: boolean | undefined;
  editing?: boolean | undefined;
  /** The input's emoji button and suggestions. */
  emojiPicker?: boolean | undefined;
  forwarding?: boolean | undefined;
  /** Adding a preview to a typed link. Received previews are still shown. */
  linkPreviews?: boolean | undefined;
  /** The buttons above the list that show only unread chats, or the user's threads. */
  listFilters?: boolean | undefined;
  /** Starting direct conversations and groups. */
  newConversations?: boolean | undefined;
  /** Pinning messages, and the bar that shows them. */
  pins?: boolean | undefined;
  /** Creating polls. Users can still vote in existing ones. */
  polls?: boolean | undefined;
  /** The dialog in which users change their own profile. */
  profile?: boolean | undefined;
  /** Adding reactions. Existing ones are still shown. */
  reactions?: boolean | undefined;
  replies?: boolean | undefined;
  reporting?: boolean | undefined;
  search?: boolean | undefined;
  /** A tone for a new message that the user is not looking at. Off by default. */
  sound?: boolean | undefined;
  /** When off, replies in threads are shown in the timeline, with a quote. With a `Composer` slot, it is off by default. */
  threads?: boolean | undefined;
  /** Each user's ID below their name. Off by default. */
  userIds?: boolean | undefined;
  voiceMessages?: boolean | undefined;
}

/** Reports whether a feature is on. */
export type Offers = (feature: keyof Features) => boolean;

export const FeaturesContext = createContext<Features | undefined>(undefined);

export function useFeatures(): Offers {
  const features = useContext(FeaturesContext);
  return (feature) => features?.[feature] ?? (feature !== "sound" && feature !== "userIds");
}
