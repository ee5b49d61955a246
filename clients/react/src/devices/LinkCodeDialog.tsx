import { useEffect, useState } from "react";
import { CodeText } from "./CodeText.tsx";
import { Dialog } from "../ui/Dialog.tsx";
import { DoneDialog } from "./DoneDialog.tsx";
import { rich, t } from "../base/i18n.ts";
import { useLive } from "../state/live.ts";
import { QrCode } from "./QrCode.tsx";
import { TransferStatus } from "./TransferStatus.tsx";
import { useTransfer } from "./use-transfer.ts";

/** The new device's side of linking: shows its code, and imports the history that the old device uploads. */
export function LinkCodeDialog({ close, done }: { close: () => void; done: () => void }) {
  const {
    client: { encryption },
    unfinished,
  } = useLive();
  const [code, setCode] = useState("");
  const [linked, setLinked] = useState(false);
  const transfer = useTransfer();
  const start = () =>
    transfer.run(
      async (options) => {
        setCode("");
        const next = await encryption.linkCode();
        unfinished.start({ kind: "receive" });
        setCode(next);
        await encryption.awaitLink(options);
        unfinished.end();
      },
      () => setLinked(true),
    );
  useEffect(start, []);

  if (linked)
    return (
      <DoneDialog
        title={t("This browser is linked")}
        text={t("It has your history, and your safety numbers stay the same.")}
        close={done}
      />
    );
  return (
    <Dialog title={t("Link this browser")} close={close} tall>
      {code && transfer.busy && !transfer.progress && (
        <>
          <p className="lead">
            {rich("On a device that you already use, open {path}, and scan or paste this code.", {
              path: <b>{t("Menu → Your devices → Link a device")}</b>,
            })}
          </p>
          <QrCode text={code} label={t("QR code for linking")} />
          <CodeText code={code} />
        </>
      )}
      <TransferStatus transfer={transfer} idle={code ? t("Waiting for your other device…") : t("Preparing a code…")} />
      {transfer.error && (
        <button className="button primary wide" onClick={start}>
          {t("Try again")}
        </button>
      )}
    </Dialog>
  );
}
