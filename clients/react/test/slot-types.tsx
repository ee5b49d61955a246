// Compiles only if the slots have the types that the manual gives them.
import type { ComponentType, ReactNode } from "react";
import type { Conversation, Message } from "@parleychat/client";
import { defineComponents, type Components, type SlotProps } from "../src/index.ts";

const Row = ({ title, selected }: SlotProps<"ConversationRow">) => <b hidden={selected.valueOf()}>{title.trim()}</b>;

export const strict: Components = defineComponents({
  Message: ({ actions, first, last }) => <button onClick={actions.reply} hidden={first.valueOf() && last.valueOf()} />,
  Header: ({ title }) => title.trim(),
  ConversationRow: Row,
});

declare const Released: ComponentType<{ message: Message; conversation: Conversation; children: ReactNode }>;
export const released: Components = { Message: Released };
