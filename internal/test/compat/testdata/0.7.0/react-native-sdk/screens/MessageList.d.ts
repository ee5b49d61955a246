import { type ReactElement } from "react";
import { type ViewProps } from "react-native";
import { type MessageOptions } from "../messages/options.ts";
export interface MessageListProps extends MessageOptions, Pick<ViewProps, "style"> {
    conversation: string;
    focused?: boolean | undefined;
}
export declare function MessageList({ conversation, focused, style, ...options }: MessageListProps): ReactElement;
