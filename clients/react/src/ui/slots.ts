// The slots that an app can fill, and their props. docs/sdk/react-design.md is the manual.
import type { ComponentProps, ComponentType, ReactNode } from "react";
import type { Conversation, DataKind, Draft, Message, SearchHit } from "@parleychat/client";

type Slot<Props> = ComponentType<Props & { children: ReactNode }>;

/** An action is undefined while the user cannot take it. */
type Action = (() => void) | undefined;

/** What the user can do with a message. An action is undefined if it is switched off, or if the server would refuse it. */
export interface MessageActions {
  readonly copy?: Action;
  /** Asks whether to delete it for the user or for everyone. */
  readonly delete?: Action;
  readonly edit?: Action;
  readonly forward?: Action;
  /** Sets the user's reaction, or removes it with "". */
  readonly react?: ((emoji: string) => void) | undefined;
  readonly reply?: Action;
  readonly report?: Action;
  /** Sends a failed draft again, or repeats the question of a failed streamed reply. */
  readonly retry?: Action;
  /** Drops a failed draft, or cancels one that has not left yet. */
  readonly discard?: Action;
  /** Sends a draft ahead of the upload that it has been waiting for. */
  readonly sendFirst?: Action;
  readonly select?: Action;
  readonly pin?: Action;
  readonly unpin?: Action;
  /** Opens the thread that the message starts or belongs to. */
  readonly openThread?: Action;
  /** Lists who chose each option of a poll. */
  readonly viewVotes?: Action;
  /** Asks whether to close a poll. */
  readonly closePoll?: Action;
  /** Opens the profile of the sender, in a group or channel. */
  readonly viewSender?: Action;
  /** In a room: asks whether to ban the sender and delete their recent messages. */
  readonly ban?: Action;
  /** In a room: asks for how long to silence the sender. */
  readonly silence?: Action;
  /** In a room: asks whether to block the sender. */
  readonly block?: Action;
}

/**
 * The parts that an app can replace. Each gets the built-in part as `children`, to render or omit.
 *
 * `first` and `last` give a message's place in a run from one sender. They, `actions`, `title` and `selected` are always
 * passed. Some slots declare them optional, so that components typed for 0.3.0 still fit. In `defineComponents` they are not.
 */
export interface Components {
  /** One file of a message. The sender chose the fields of `file`. `view` shows a photo or video at full size. */
  Attachment?: Slot<{
    message: Message | Draft;
    file: { readonly kind: DataKind; readonly name: string; readonly type: string; readonly size: number };
    getUrl: () => Promise<string>;
    view?: Action;
  }>;
  /** The picture of a user or a group. `id` is the user's or the conversation's, and `picture` a URL or "". */
  Avatar?: Slot<{ id: string; name: string; picture: string }>;
  /** The input below the messages, or the notice that the user cannot write. In a thread's panel, `thread` is its root. */
  Composer?: Slot<{ conversation: Conversation; thread?: number | undefined }>;
  /** The buttons before the input. `insert` puts text at the caret, and `attach` opens the dialog that sends files. */
  ComposerButtons?: Slot<{ conversation: Conversation; insert: (text: string) => void; attach?: ((files: File[]) => void) | undefined }>;
  /** The items of a conversation's menu, in its header and in the list. */
  ConversationMenu?: Slot<{ conversation: Conversation }>;
  /** The content of a row's button in the conversation list. */
  ConversationRow?: Slot<{ conversation: Conversation; title?: string; selected?: boolean }>;
  /** The date above a day's first message. `text` is in the user's language, such as "Today". */
  DateSeparator?: Slot<{ conversation: Conversation; date: Date; text: string }>;
  /** The content of the pane with a conversation's members and settings. Its bar stays. */
  Details?: Slot<{ conversation: Conversation; close: () => void }>;
  /** What is shown when there are no conversations, no messages, no search results, or no conversation is selected. */
  Empty?: Slot<{
    kind: "conversations" | "messages" | "results" | "selection";
    conversation?: Conversation | undefined;
    newConversation?: Action;
  }>;
  /** The bar above the messages. `back` is set while the list is hidden, and the header must then offer it. */
  Header?: Slot<{ conversation: Conversation; title?: string; back?: Action; openDetails?: Action; search?: Action }>;
  /** The bar above the conversation list. The archive keeps its own, which leads back. */
  ListHeader?: Slot<{ newConversation?: Action; newGroup?: Action; openProfile?: Action; openDevices?: Action; openBackup?: Action }>;
  /** The row of a message that the server has stored, other than a system message. */
  Message?: Slot<{ message: Message; conversation: Conversation; actions?: MessageActions; first?: boolean; last?: boolean }>;
  /** The text, card and files of a stored or pending message. Its sender, time, reactions and menu stay. */
  MessageContent?: Slot<{ message: Message | Draft; conversation: Conversation; actions: MessageActions }>;
  /** The items of a message's menu. */
  MessageMenu?: Slot<{ message: Message; conversation: Conversation; actions: MessageActions }>;
  /** The bar beside the message under the mouse. Return null if your rows have their own. */
  MessageTools?: Slot<{ message: Message; conversation: Conversation; actions: MessageActions; openMenu: () => void }>;
  /** The row of one of the user's messages that is uploading, queued or failed. */
  PendingMessage?: Slot<{ message: Draft; conversation: Conversation; actions: MessageActions; first: boolean; last: boolean }>;
  /** The bar below the header while there are pinned messages, which are newest first. `show` goes to one. */
  PinBar?: Slot<{ conversation: Conversation; messages: readonly Message[]; show: (message: Message) => void }>;
  /** The content of the button for a message that a search has found. */
  SearchResult?: Slot<{ hit: SearchHit; conversation: Conversation; title: string }>;
  /** A line such as "Ann added Bob". `text` is in the user's language. */
  SystemMessage?: Slot<{ message: Message; conversation: Conversation; text: string }>;
  /** The bar above a thread, which must offer `close`. `root` is undefined while it loads, and if the user cannot see it. */
  ThreadHeader?: Slot<{ conversation: Conversation; root: Message | undefined; close: () => void }>;
  /** The button below a thread's root, and below a reply in the timeline. `unread` counts the root's unread replies. */
  ThreadSummary?: Slot<{ message: Message; conversation: Conversation; unread: number; open: () => void }>;
}

type AlwaysPassed<Props> = Props & Required<Pick<Props, keyof Props & ("actions" | "first" | "last" | "selected" | "title")>>;

/** The props that a slot gets, as in `SlotProps<"Message">`. */
export type SlotProps<Name extends keyof Components> = {
  [Each in keyof Components]-?: AlwaysPassed<ComponentProps<NonNullable<Components[Each]>>>;
}[Name];

/** Returns its argument, for the provider's `components`. It types each slot with its `SlotProps`. */
export const defineComponents = (slots: { [Name in keyof Components]?: ComponentType<SlotProps<Name>> }): Components => slots as Components;
