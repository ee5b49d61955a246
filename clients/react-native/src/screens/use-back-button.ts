import { useEffect, useRef } from "react";
import { BackHandler, Platform } from "react-native";

/** Takes over Android's back button while `active`. The hook that became active last gets it. */
export function useBackButton(active: boolean, back: () => void): void {
  const latest = useRef(back);
  useEffect(() => {
    latest.current = back;
  });
  useEffect(() => {
    if (!active || Platform.OS !== "android") return;
    const subscription = BackHandler.addEventListener("hardwareBackPress", () => {
      latest.current();
      return true;
    });
    return () => subscription.remove();
  }, [active]);
}
