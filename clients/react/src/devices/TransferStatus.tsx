import { t } from "../base/i18n.ts";
import type { Transfer } from "./use-transfer.ts";

const phases = () => ({ upload: t("Encrypting and uploading…"), check: t("Downloading and checking…"), import: t("Importing…") });

/** Shows a transfer's progress, or why it failed. `idle` is the text until there is progress. */
export function TransferStatus({ transfer: { busy, progress, error }, idle }: { transfer: Transfer; idle: string }) {
  if (!busy)
    return error ? (
      <p className="error-text" role="alert">
        {error}
      </p>
    ) : null;
  const label = progress ? phases()[progress.phase] : idle;
  return (
    <div className="progress transfer">
      <small role="status">{label}</small>
      {progress?.total ? <progress aria-label={label} max={progress.total} value={progress.done} /> : <span className="spinner" />}
      {!!progress?.total && (
        <small>{t("{done} of {count} messages", { done: progress.done, count: Math.max(progress.done, progress.total) })}</small>
      )}
    </div>
  );
}
