import { useLayoutEffect, useRef, useState } from "preact/hooks";
import type { Action } from "./Actions.tsx";

export function ConfirmDialog({ action, run, onClose }: { action: Action; run: () => Promise<void>; onClose: () => void }) {
  const ref = useRef<HTMLDialogElement>(null);
  const [busy, setBusy] = useState(false);
  const [error, setError] = useState("");
  useLayoutEffect(() => {
    const dialog = ref.current!;
    dialog.showModal(); // focuses Cancel, the first button
    return () => dialog.close(); // returns the focus
  }, []);

  function confirm() {
    setBusy(true);
    run().catch((e: Error) => {
      setError(e.message);
      setBusy(false);
    });
  }

  return (
    <dialog ref={ref} aria-labelledby="question" aria-describedby="effect" onCancel={onClose}>
      <h2 id="question">{action.confirm?.question}</h2>
      <p id="effect">{action.confirm?.effect}</p>
      {error && (
        <p class="notice bad" role="alert">
          {error}
        </p>
      )}
      <div class="buttons">
        <button onClick={onClose}>Cancel</button>
        <button class="primary danger" disabled={busy} onClick={confirm}>
          {action.label}
        </button>
      </div>
    </dialog>
  );
}
