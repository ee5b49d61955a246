import { Dialog } from "../ui/Dialog.tsx";
import { t } from "../base/i18n.ts";

/** Reports that a transfer has finished. */
export function DoneDialog({ title, text, close }: { title: string; text: string; close: () => void }) {
  return (
    <Dialog
      title={title}
      close={close}
      footer={
        <button className="button primary" data-first onClick={close}>
          {t("Done")}
        </button>
      }
    >
      <p className="lead">{text}</p>
    </Dialog>
  );
}
