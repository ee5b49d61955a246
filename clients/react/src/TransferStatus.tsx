import type { Transfer } from "./use-transfer.ts";

const phases = { upload: "Encrypting and uploading…", check: "Downloading and checking…", import: "Importing…" };

/** Shows a transfer's progress, or why it failed. `idle` is the text until there is progress. */
export function TransferStatus({ transfer: { busy, progress, error }, idle }: { transfer: Transfer; idle: string }) {
  if (!busy) return error ? <p className="error-text" role="alert">{error}</p> : null;
  const label = progress ? phases[progress.phase] : idle;
  return (
    <div className="progress transfer">
      <small role="status">{label}</small>
      {progress?.total ? <progress aria-label={label} max={progress.total} value={progress.done} /> : <span className="spinner" />}
      {!!progress?.total && <small>{progress.done.toLocaleString()} of {Math.max(progress.done, progress.total).toLocaleString()} messages</small>}
    </div>
  );
}
