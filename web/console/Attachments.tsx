import { Attachment } from "./Attachment.tsx";
import type { Content } from "./types.ts";

/** The files of a message. Nothing is fetched before a click, except that `blurred` shows images blurred. */
export function Attachments({ conversation, message, blurred }: { conversation: string; message: Content; blurred?: boolean }) {
  if (message.kind === "ciphertext") return null;
  return (
    <>
      {message.media?.map((id, index) => (
        <Attachment key={id} conversation={conversation} message={message} index={index} blurred={blurred && message.kind === "image"} />
      ))}
    </>
  );
}
