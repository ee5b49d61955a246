// Stands in for `react-native`. Components are plain elements for the test renderer.
import { createElement, Fragment, useEffect, useRef } from "react";
import { phone } from "./state.js";

export { TurboModuleRegistry } from "./turbo-modules.js";

export const Platform = {
  get OS() {
    return phone.os;
  },
  select: (options) => options[phone.os] ?? options.default,
};
export const AppState = {
  get currentState() {
    return phone.appState;
  },
  addEventListener: phone.appStates.addListener,
};
export const AppRegistry = { registerHeadlessTask() {} };
export const useColorScheme = () => "light";
export const StyleSheet = { create: (styles) => styles };
export const AccessibilityInfo = { announceForAccessibility: (text) => phone.announced.push(text) };
export const BackHandler = { addEventListener: phone.backButton.addListener };
export const Keyboard = { dismiss() {} };
export const Linking = { openURL: async (url) => phone.opened.push(["browser", url]) };
export const Share = { share: async ({ url }) => phone.opened.push(["share", url]) };
export const [Image, Modal, Pressable, Text, TextInput, View] = ["Image", "Modal", "Pressable", "Text", "TextInput", "View"];
export const [ActivityIndicator, KeyboardAvoidingView, ScrollView] = [View, View, View];

/** Every row is in view, so the list cannot scroll. */
export function FlatList({ data, renderItem, keyExtractor = ({ key }) => key, ListEmptyComponent, onViewableItemsChanged, ...props }) {
  const keys = data.map(keyExtractor);
  const list = useRef({ firstKey: undefined, awaitsScroll: false }).current;
  useEffect(() => {
    // As pendingScrollUpdateCount of VirtualizedList, which only a scroll event resets.
    list.awaitsScroll ||= phone.os === "android" && !!props.maintainVisibleContentPosition && keys.indexOf(list.firstKey) > 0;
    list.firstKey = keys[0];
    if (!list.awaitsScroll) onViewableItemsChanged?.({ viewableItems: data.map((item) => ({ item })) });
  }, [keys.join()]);
  const rows = data.map((item, index) => createElement(Fragment, { key: keys[index] }, renderItem({ item, index })));
  return createElement("FlatList", props, data.length === 0 ? ListEmptyComponent : rows);
}
