// Neither SDK imports the AI SDK's types. This file compiles only while theirs fit.
import type { UseChatHelpers } from "@ai-sdk/react";
import type { ParleyChatTransport } from "@parleychat/client/ai";
import type { RespondOptions } from "@parleychat/server/ai";
import { convertToModelMessages, streamText, toUIMessageStream, type ChatInit, type ChatTransport, type LanguageModel, type UIMessage } from "ai";

type Own = UIMessage<{ from: string }, { weather: number }, { refund: { input: { order: number }; output: string } }>;
declare const transport: ParleyChatTransport;
declare const model: LanguageModel;
declare const chat: UseChatHelpers<Own>;

export const plain: ChatTransport<UIMessage> = transport;
export const typed: ChatTransport<Own> = transport;
transport.follow(chat);
export const when: ChatInit<Own>["sendAutomaticallyWhen"] = transport.sendDecisions;

export const options: RespondOptions = {
  from: "assistant",
  async generate({ messages, signal }) {
    const { stream } = streamText({ model, messages: await convertToModelMessages(messages), abortSignal: signal });
    return toUIMessageStream({ stream });
  },
};
