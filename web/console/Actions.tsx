import { createContext, type ComponentChildren } from "preact";
import { useContext, useEffect, useLayoutEffect, useState } from "preact/hooks";
import { useApi } from "./api.ts";
import { ConfirmDialog } from "./ConfirmDialog.tsx";
import type { Scope } from "./types.ts";

/** A change through the admin API. */
export interface Action {
  label: string;
  method: "PUT" | "PATCH" | "DELETE";
  target: string;
  /** Replaces `target` if the request has a body. */
  targetWithBody?: string;
  scope: Scope;
  /** Set for a destructive action, which asks first. */
  confirm?: { question: ComponentChildren; effect: string; fields?: ComponentChildren };
  /** Makes the request's body from the values of `confirm.fields`. */
  body?: (values: FormData) => object | undefined;
  /** It asks first only to get those values. */
  harmless?: boolean;
  /** Announced when it has succeeded. */
  done: ComponentChildren;
}

type Start = (action: Action, after: () => void) => void;

const Context = createContext<Start>(() => undefined);

export const useAction = (): Start => useContext(Context);

const resultShownFor = 6000;

/** Confirms and runs the actions of its children, and announces the results. `place` identifies the screen. */
export function Actions({ place, children }: { place: string; children: ComponentChildren }) {
  const api = useApi();
  const [asking, setAsking] = useState<{ action: Action; after: () => void }>();
  const [result, setResult] = useState<{ text: ComponentChildren; failed?: boolean }>();
  useLayoutEffect(() => {
    setAsking(undefined);
    setResult((old) => (old?.failed ? undefined : old));
  }, [place]);
  useEffect(() => {
    if (!result || result.failed) return; // a failure stays until the next action or screen
    const timer = setTimeout(() => setResult((shown) => (shown === result ? undefined : shown)), resultShownFor);
    return () => clearTimeout(timer);
  }, [result]);

  async function run(action: Action, after: () => void, values = new FormData()) {
    const body = action.body?.(values);
    await api.change(action.method, (body && action.targetWithBody) ?? action.target, body);
    setAsking(undefined);
    setResult({ text: action.done });
    after();
  }
  const start: Start = (action, after) => {
    setResult(undefined);
    if (action.confirm) setAsking({ action, after });
    else run(action, after).catch((error: Error) => setResult({ text: error.message, failed: true }));
  };

  return (
    <Context.Provider value={start}>
      {children}
      {asking && (
        <ConfirmDialog
          action={asking.action}
          run={(values) => run(asking.action, asking.after, values)}
          onClose={() => setAsking(undefined)}
        />
      )}
      <div class="toast" role="status">
        {result && <p class={result.failed ? "notice bad" : "notice good"}>{result.text}</p>}
      </div>
    </Context.Provider>
  );
}
