import { useEffect, useRef, useState } from "react";
import type { FailureReason, ParleyError, Progress, TransferOptions } from "@parleychat/client";
import { t } from "../base/i18n.ts";
import { explain } from "../ui/Toasts.tsx";

const reasons = (): Record<FailureReason, string> => ({
  mistyped_code: t("This code is mistyped or incomplete. Check it and try again."),
  wrong_code_kind: t("This is another kind of code. A link code starts with PARLEY-LINK, and a recovery code with PARLEY-RECOVERY."),
  used_code: t("This code has already been used. Show a new one on the other device."),
  other_user: t("This code is from another user’s device. Log in there as yourself."),
  unknown_device: t("This code isn’t from another device on which you are logged in. Show a new one on the device that you want to link."),
  no_backup: t("There is no backup for this recovery code. It may have been replaced or turned off, or belong to another user."),
  no_link: t("This link code is no longer in use. Show a new one."),
  damaged: t("The history on the server is incomplete or has been altered, so it wasn’t imported."),
  older: t("The server offered an older history than this browser already has, so it wasn’t imported."),
  newer_format: t("The history was saved by a newer version of Parley. Reload the page to update, and try again."),
  oversized: t("A part of the history exceeds the size limit, so it can’t be transferred."),
  not_linked: t("This browser doesn’t have your account key. Link it from another device, or restore your backup, first."),
  unsent: t("Some messages couldn’t be sent."),
  backup_missing: t("Your backup is missing, or its recovery code isn’t confirmed. Make a new backup first, or you may lose messages."),
  unfinished_import: t("This browser hasn’t read all of your backup yet. Finish restoring or linking first, or delete the backup."),
  untrusted_link: t("The history didn’t come from a device with your account key, so it wasn’t imported. Try again with a new code."),
  unconfirmed_link: t("Nothing was imported. Try again with a new code, and let nobody else see it."),
});

const codes = () => ({
  over_quota: t("Your history doesn’t fit in your storage on this server. Ask its operator for more."),
  network: t("No connection. Try again when you are back online; what was transferred is kept."),
});

function describe(e: ParleyError): string {
  if (e.group) return t("This code has a mistake in group {group}. Compare it with the original.", { group: String(e.group) });
  return (e.reason && reasons()[e.reason]) ?? explain(e, codes());
}

export interface Transfer {
  readonly busy: boolean;
  readonly progress?: Progress;
  readonly error?: string;
  readonly failure?: ParleyError;
  /** Runs an SDK call, and passes its result to `done` unless it fails or the component is gone. */
  run<T>(work: (options: TransferOptions) => Promise<T>, done?: (result: T) => void): void;
  /**
   * Closes a dialog whose call may return a recovery code. It aborts the call first, and if that succeeds all the same,
   * leaves the dialog to `done`, because the code is then the only valid one. A second call closes at once.
   */
  leave(close: () => void): void;
}

/** Tracks a dialog's calls about the account. Closing the dialog aborts them; the SDK resumes at the next call. */
export function useTransfer(): Transfer {
  const [state, setState] = useState<Omit<Transfer, "run" | "leave">>({ busy: false });
  const closing = useRef(new AbortController());
  const leaving = useRef<(() => void) | null>(null);
  useEffect(() => {
    if (closing.current.signal.aborted) closing.current = new AbortController(); // Strict Mode runs effects twice
    return () => closing.current.abort();
  }, []);
  return {
    ...state,
    run(work, done) {
      const { signal } = closing.current;
      setState({ busy: true });
      work({ signal, onProgress: (progress) => setState((now) => (now.busy ? { busy: true, progress } : now)) }).then(
        (result) => {
          setState({ busy: false });
          if (!signal.aborted || leaving.current) done?.(result);
          leaving.current = null;
        },
        (e: ParleyError) => {
          leaving.current?.();
          if (!signal.aborted) setState({ busy: false, error: describe(e), failure: e });
        },
      );
    },
    leave(close) {
      if (!state.busy || leaving.current) return close();
      leaving.current = close;
      closing.current.abort();
      closing.current = new AbortController();
    },
  };
}
