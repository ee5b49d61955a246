// "react" as tsconfig.json resolves it: preact/compat, with the types that React has and it lacks. Add names as clients/react needs them.
import type * as preact from "preact";

export {
  Component,
  createContext,
  createElement,
  createRef,
  Fragment,
  useCallback,
  useContext,
  useEffect,
  useId,
  useImperativeHandle,
  useLayoutEffect,
  useMemo,
  useReducer,
  useRef,
  useState,
} from "preact/compat";
export type { ComponentProps, ComponentType, CSSProperties, FunctionComponent, ReactNode, RefObject } from "preact/compat";

export type SyntheticEvent<T extends EventTarget = Element> = preact.TargetedEvent<T>;
export type ClipboardEvent<T extends EventTarget = Element> = preact.TargetedClipboardEvent<T>;
export type DragEvent<T extends EventTarget = Element> = preact.TargetedDragEvent<T>;
export type KeyboardEvent<T extends EventTarget = Element> = preact.TargetedKeyboardEvent<T>;
export type MouseEvent<T extends EventTarget = Element> = preact.TargetedMouseEvent<T>;
export type PointerEvent<T extends EventTarget = Element> = preact.TargetedPointerEvent<T>;
export type WheelEvent<T extends EventTarget = Element> = preact.TargetedWheelEvent<T>;

declare module "preact" {
  interface AriaAttributes {
    enterKeyHint?: string;
    /** Not a boolean, because Preact omits the attribute for `false`. */
    spellCheck?: "true" | "false";
  }
}
