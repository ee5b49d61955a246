import { useLayoutEffect, useRef, useState } from "preact/hooks";
import type { Action } from "./Actions.tsx";

export function ConfirmDialog({ action, run, onClose }: { action: Action; run: (values: FormData) => Promise<void>; onClose: () => void }) {
  const ref = useRef<HTMLDialogElement>(null);
  const [busy, setBusy] = useState(false);
  const [error, setError] = useState("");
  useLayoutEffect(() => {
    const dialog = ref.current!;
    dialog.showModal(); // focuses the first field, or else Cancel
    return () => dialog.close(); // returns the focus
  }, []);

  function confirm(form: HTMLFormElement) {
    setBusy(true);
    run(new FormData(form)).catch((e: Error) => {
      setError(e.message);
      setBusy(false);
    });
  }

  return (
    <dialog ref={ref} aria-labelledby="question" aria-describedby="effect" onCancel={onClose}>
      <h2 id="question">{action.confirm?.question}</h2>
      <p id="effect">{action.confirm?.effect}</p>
      <form
        onSubmit={(e) => {
          e.preventDefault();
          confirm(e.currentTarget);
        }}
      >
        {action.confirm?.fields && <div class="fields">{action.confirm.fields}</div>}
        {error && (
          <p class="notice bad" role="alert">
            {error}
          </p>
        )}
        <div class="buttons">
          <button type="button" onClick={onClose}>
            Cancel
          </button>
          <button class={action.harmless ? "primary" : "primary danger"} disabled={busy}>
            {action.label}
          </button>
        </div>
      </form>
    </dialog>
  );
}
