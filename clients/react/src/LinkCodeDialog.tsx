import { useEffect, useState } from "react";
import { CodeText } from "./CodeText.tsx";
import { Dialog } from "./Dialog.tsx";
import { DoneDialog } from "./DoneDialog.tsx";
import { useLive } from "./live.ts";
import { QrCode } from "./QrCode.tsx";
import { TransferStatus } from "./TransferStatus.tsx";
import { useTransfer } from "./use-transfer.ts";

/** The new device's side of linking: shows its code, and imports the history that the old device uploads. */
export function LinkCodeDialog({ close, done }: { close: () => void; done: () => void }) {
  const { client: { encryption }, unfinished } = useLive();
  const [code, setCode] = useState("");
  const [linked, setLinked] = useState(false);
  const transfer = useTransfer();
  const start = () => transfer.run(async (options) => {
    setCode("");
    const next = await encryption.linkCode();
    unfinished.start({ kind: "receive" });
    setCode(next);
    await encryption.awaitLink(options);
    unfinished.end();
  }, () => setLinked(true));
  useEffect(start, []);

  if (linked) return <DoneDialog title="This browser is linked" text="It has your history, and your safety numbers stay the same." close={done} />;
  return (
    <Dialog title="Link this browser" close={close} tall>
      {code && transfer.busy && !transfer.progress && (
        <>
          <p className="lead">On a device that you already use, open <b>Menu → Your devices → Link a device</b>, and scan or paste this code.</p>
          <QrCode text={code} label="QR code for linking" />
          <CodeText code={code} />
        </>
      )}
      <TransferStatus transfer={transfer} idle={code ? "Waiting for your other device…" : "Preparing a code…"} />
      {transfer.error && <button className="button primary wide" onClick={start}>Try again</button>}
    </Dialog>
  );
}
