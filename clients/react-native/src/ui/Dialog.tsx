import { useLayoutEffect, useSyncExternalStore, type ReactNode } from "react";
import { Modal, Pressable, StyleSheet } from "react-native";
import { Directed } from "./Frame.tsx";
import { layout } from "./layout.ts";

interface Props {
  label: string;
  backgroundColor: string;
  close: () => void;
  children: ReactNode;
}

let openDialogs = 0;
const listeners = new Set<() => void>();

function countDialogs(change: number): void {
  openDialogs += change;
  for (const listener of listeners) listener();
}

function subscribe(listener: () => void): () => void {
  listeners.add(listener);
  return () => listeners.delete(listener);
}

/** Reports whether any `Dialog` covers the screen. */
export const useUnderDialog = (): boolean => useSyncExternalStore(subscribe, () => openDialogs > 0);

/** Covers the screen, and centres its children. A tap beside them, Android's back button and VoiceOver's escape close it. */
export function Dialog({ label, backgroundColor, close, children }: Props) {
  useLayoutEffect(() => {
    countDialogs(1);
    return () => countDialogs(-1);
  }, []);
  return (
    <Modal transparent statusBarTranslucent aria-label={label} supportedOrientations={["portrait", "landscape"]} onRequestClose={close}>
      <Directed style={[layout.fill, layout.center, styles.inset, { backgroundColor }]} onAccessibilityEscape={close}>
        <Pressable aria-hidden tabIndex={-1} style={layout.cover} onPress={close} />
        {children}
      </Directed>
    </Modal>
  );
}

const styles = StyleSheet.create({ inset: { paddingVertical: 64 } }); // clear of the system's bars
