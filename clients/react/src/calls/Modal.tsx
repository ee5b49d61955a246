import { useLayoutEffect, useRef, type ReactNode } from "react";

interface Props {
  className: string;
  label: string;
  /** Called for the Escape key. */
  cancel: () => void;
  children: ReactNode;
}

/** Modal takes the focus itself. If a button had it, a user who is typing would answer or hang up with their next space. */
export function Modal({ className, label, cancel, children }: Props) {
  const box = useRef<HTMLDialogElement>(null);
  useLayoutEffect(() => {
    const dialog = box.current!;
    dialog.showModal();
    dialog.focus();
    return () => dialog.close();
  }, []);
  return (
    <dialog
      ref={box}
      className={className}
      aria-label={label}
      tabIndex={-1}
      onCancel={(e) => {
        if (e.target !== box.current) return;
        e.preventDefault();
        cancel();
      }}
    >
      {children}
    </dialog>
  );
}
