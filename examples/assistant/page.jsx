// A chat on the AI SDK's useChat, whose transport is a Parley conversation.
import { useChat } from "@ai-sdk/react";
import { Client } from "@parleychat/client";
import { ParleyChatTransport } from "@parleychat/client/ai";
import { getToolName, isToolUIPart } from "ai";
import { StrictMode, useEffect } from "react";
import { createRoot } from "react-dom/client";

const session = async () => (await fetch(`/session${location.search}`)).json();
const { url, conversation } = await session();
const client = await Client.open({ url, token: async () => (await session()).token });
client.watch([conversation]);
const transport = new ParleyChatTransport(client, conversation, { assistant: "assistant" });

const states = {
  "approval-requested": "Waiting for approval",
  "approval-responded": "Approved",
  "input-available": "Running",
  "output-available": "Done",
};

function Tool({ part, decide }) {
  return (
    <fieldset>
      <legend>{getToolName(part)}</legend>
      <pre>{JSON.stringify(part.input, null, 2)}</pre>
      <p>{part.errorText ?? (part.approval?.approved === false ? "Denied" : states[part.state])}</p>
      {part.state === "approval-requested" && (
        <>
          <button onClick={() => decide({ id: part.approval.id, approved: true })}>Approve</button>{" "}
          <button onClick={() => decide({ id: part.approval.id, approved: false })}>Deny</button>
        </>
      )}
    </fieldset>
  );
}

function Chat() {
  const { messages, status, error, sendMessage, stop, addToolApprovalResponse, setMessages, resumeStream } = useChat({
    transport,
    sendAutomaticallyWhen: transport.sendDecisions,
  });
  useEffect(() => transport.follow({ setMessages, resumeStream }), [setMessages, resumeStream]);
  // A tool's message is silent, but counts as unread.
  useEffect(() => void client.markRead(conversation).catch(() => {}), [messages]);

  return (
    <>
      {messages.map(({ id, role, parts }) => (
        <section key={id} className={role}>
          <b>{role === "user" ? "You" : "Assistant"}</b>
          {parts.map((part, index) =>
            isToolUIPart(part) ? (
              <Tool key={part.toolCallId} part={part} decide={addToolApprovalResponse} />
            ) : (
              <p key={index}>{part.text}</p>
            ),
          )}
        </section>
      ))}
      {error && <p role="alert">{error.message}</p>}
      <form action={(form) => void sendMessage({ text: form.get("text") })}>
        <input name="text" aria-label="Message" autoComplete="off" required /> <button>Send</button>{" "}
        {["submitted", "streaming"].includes(status) && (
          <button type="button" onClick={stop}>
            Stop
          </button>
        )}
      </form>
    </>
  );
}

createRoot(document.querySelector("main")).render(
  <StrictMode>
    <Chat />
  </StrictMode>,
);
