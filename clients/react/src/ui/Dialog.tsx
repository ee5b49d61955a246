import { useEffect, useId, useRef, type ReactNode } from "react";
import { t } from "../base/i18n.ts";
import { Icon } from "./Icon.tsx";
import "../styles/dialogs.css";

interface Props {
  title: string;
  close: () => void;
  tall?: boolean;
  flush?: boolean;
  children: ReactNode;
  footer?: ReactNode;
}

/** Dialog stands above the page until it is closed. The browser keeps the focus in it
 * and gives it back afterwards. */
export function Dialog({ title, close, tall, flush, children, footer }: Props) {
  const box = useRef<HTMLDialogElement>(null);
  const id = useId();
  useEffect(() => {
    const before = document.activeElement as HTMLElement | null;
    const d = box.current!;
    d.showModal();
    d.querySelector<HTMLElement>("[data-first]")?.focus();
    return () => {
      d.close();
      // This can run a frame after the dialog was removed, when the user is already typing elsewhere.
      if (document.activeElement === document.body) before?.focus?.();
    };
  }, []);
  return (
    <dialog
      ref={box} className={`dialog ${tall ? "tall" : ""}`} aria-labelledby={id}
      onCancel={(e) => { if (e.target === box.current) { e.preventDefault(); close(); } }} // it also bubbles from file inputs and inner dialogs
      onPointerDown={(e) => { if (e.target === box.current) close(); }}
    >
      <header>
        <h2 id={id}>{title}</h2>
        <button className="icon-button" aria-label={t("Close")} onClick={close}><Icon name="close" /></button>
      </header>
      <div className={`content ${flush ? "flush" : ""}`}>{children}</div>
      {footer && <footer>{footer}</footer>}
    </dialog>
  );
}

interface ConfirmProps {
  title: string;
  text: string;
  action: string;
  close: () => void;
  act: () => void;
}

/** Confirm asks before what can not be taken back. */
export function Confirm({ title, text, action, close, act }: ConfirmProps) {
  return (
    <Dialog title={title} close={close} footer={
      <>
        <button className="button plain" data-first onClick={close}>{t("Cancel")}</button>
        <button className="button danger" onClick={() => { close(); act(); }}>{action}</button>
      </>
    }>
      <p className="lead">{text}</p>
    </Dialog>
  );
}
