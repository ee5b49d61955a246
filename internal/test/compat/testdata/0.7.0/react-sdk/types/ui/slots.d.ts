import type { ComponentProps, ComponentType, ReactNode } from "react";
import type { Conversation, DataKind, Draft, Message, SearchHit } from "@parleychat/client";
type Slot<Props> = ComponentType<Props & {
    children: ReactNode;
}>;
type Action = (() => void) | undefined;
export interface MessageActions {
    readonly copy?: Action;
    readonly delete?: Action;
    readonly edit?: Action;
    readonly forward?: Action;
    readonly react?: ((emoji: string) => void) | undefined;
    readonly reply?: Action;
    readonly report?: Action;
    readonly retry?: Action;
    readonly discard?: Action;
    readonly sendFirst?: Action;
    readonly select?: Action;
    readonly pin?: Action;
    readonly unpin?: Action;
    readonly openThread?: Action;
    readonly viewVotes?: Action;
    readonly closePoll?: Action;
    readonly viewSender?: Action;
    readonly ban?: Action;
    readonly silence?: Action;
    readonly block?: Action;
}
export interface Components {
    Attachment?: Slot<{
        message: Message | Draft;
        file: {
            readonly kind: DataKind;
            readonly name: string;
            readonly type: string;
            readonly size: number;
        };
        getUrl: () => Promise<string>;
        view?: Action;
    }>;
    Avatar?: Slot<{
        id: string;
        name: string;
        picture: string;
    }>;
    Composer?: Slot<{
        conversation: Conversation;
        thread?: number | undefined;
    }>;
    ComposerButtons?: Slot<{
        conversation: Conversation;
        insert: (text: string) => void;
        attach?: ((files: File[]) => void) | undefined;
    }>;
    ConversationMenu?: Slot<{
        conversation: Conversation;
    }>;
    ConversationRow?: Slot<{
        conversation: Conversation;
        title?: string;
        selected?: boolean;
    }>;
    DateSeparator?: Slot<{
        conversation: Conversation;
        date: Date;
        text: string;
    }>;
    Details?: Slot<{
        conversation: Conversation;
        close: () => void;
    }>;
    Empty?: Slot<{
        kind: "conversations" | "messages" | "results" | "selection";
        conversation?: Conversation | undefined;
        newConversation?: Action;
    }>;
    Header?: Slot<{
        conversation: Conversation;
        title?: string;
        back?: Action;
        openDetails?: Action;
        search?: Action;
    }>;
    ListHeader?: Slot<{
        newConversation?: Action;
        newGroup?: Action;
        openProfile?: Action;
        openDevices?: Action;
        openBackup?: Action;
    }>;
    Message?: Slot<{
        message: Message;
        conversation: Conversation;
        actions?: MessageActions;
        first?: boolean;
        last?: boolean;
    }>;
    MessageContent?: Slot<{
        message: Message | Draft;
        conversation: Conversation;
        actions: MessageActions;
    }>;
    MessageMenu?: Slot<{
        message: Message;
        conversation: Conversation;
        actions: MessageActions;
    }>;
    MessageTools?: Slot<{
        message: Message;
        conversation: Conversation;
        actions: MessageActions;
        openMenu: () => void;
    }>;
    PendingMessage?: Slot<{
        message: Draft;
        conversation: Conversation;
        actions: MessageActions;
        first: boolean;
        last: boolean;
    }>;
    PinBar?: Slot<{
        conversation: Conversation;
        messages: readonly Message[];
        show: (message: Message) => void;
    }>;
    SearchResult?: Slot<{
        hit: SearchHit;
        conversation: Conversation;
        title: string;
    }>;
    SystemMessage?: Slot<{
        message: Message;
        conversation: Conversation;
        text: string;
    }>;
    ThreadHeader?: Slot<{
        conversation: Conversation;
        root: Message | undefined;
        close: () => void;
    }>;
    ThreadSummary?: Slot<{
        message: Message;
        conversation: Conversation;
        unread: number;
        open: () => void;
    }>;
}
type AlwaysPassed<Props> = Props & Required<Pick<Props, keyof Props & ("actions" | "first" | "last" | "selected" | "title")>>;
export type SlotProps<Name extends keyof Components> = {
    [Each in keyof Components]-?: AlwaysPassed<ComponentProps<NonNullable<Components[Each]>>>;
}[Name];
export declare const defineComponents: (slots: {
    [Name in keyof Components]?: ComponentType<SlotProps<Name>>;
}) => Components;
export {};
