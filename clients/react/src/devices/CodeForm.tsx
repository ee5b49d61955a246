import { useState, type ReactNode, type SyntheticEvent } from "react";
import { composing } from "../base/device.ts";
import { Scanner } from "./Scanner.tsx";

interface Props {
  label: string;
  action: string;
  submit: (code: string) => void;
  /** The code can also be scanned. */
  scannable?: boolean;
  busy?: boolean;
  /** Shown between the field and the button. */
  children: ReactNode;
}

/** Takes a code that is typed, pasted or scanned. */
export function CodeForm({ label, action, submit, scannable, busy, children }: Props) {
  const [text, setText] = useState("");
  function send(e: SyntheticEvent) {
    e.preventDefault();
    if (text.trim() && !busy) submit(text);
  }
  return (
    <form className="field-stack" onSubmit={send}>
      {scannable && (
        <Scanner
          found={(code) => {
            setText(code);
            submit(code);
          }}
        />
      )}
      <label className="field">
        <span>{label}</span>
        <textarea
          className="input mono code-input"
          data-first={!scannable || undefined}
          rows={3}
          dir="ltr"
          readOnly={!!busy}
          spellCheck="false"
          autoComplete="off"
          autoCapitalize="characters"
          value={text}
          onChange={(e) => setText(e.currentTarget.value)}
          onKeyDown={(e) => {
            if (e.key === "Enter" && !e.shiftKey && !composing(e)) send(e);
          }}
        />
      </label>
      {children}
      <button className="button primary wide" disabled={!text.trim() || !!busy}>
        {action}
      </button>
    </form>
  );
}
