import type { ComponentChildren } from "preact";
import { useAction, type Action } from "./Actions.tsx";
import { useApi } from "./api.ts";

interface Props {
  action: Action;
  /** Called when the action has succeeded. */
  after: () => void;
  primary?: boolean;
  /** What it acts on, for screen readers, where a screen has several such buttons. */
  children?: ComponentChildren;
}

export function ActionButton({ action, after, primary, children }: Props) {
  const start = useAction();
  if (!useApi().allows(action.scope)) return null;
  return (
    <button class={primary ? "primary" : action.confirm && !action.harmless ? "danger" : undefined} onClick={() => start(action, after)}>
      {action.label}
      {children && <span class="hidden-text"> {children}</span>}
    </button>
  );
}
