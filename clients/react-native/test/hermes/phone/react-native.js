// Stands in for `react-native`. Components are plain elements for the test renderer.
import { createElement, Fragment, useEffect } from "react";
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
export const useColorScheme = () => "light";
export const StyleSheet = { create: (styles) => styles };
export const AccessibilityInfo = { announceForAccessibility: (text) => phone.announced.push(text) };
export const BackHandler = { addEventListener: phone.backButton.addListener };
export const Linking = { openURL: async (url) => phone.opened.push(["browser", url]) };
export const Share = { share: async ({ url }) => phone.opened.push(["share", url]) };
export const [Image, Modal, Pressable, Text, TextInput, View] = ["Image", "Modal", "Pressable", "Text", "TextInput", "View"];
export const [ActivityIndicator, KeyboardAvoidingView, ScrollView] = [View, View, View];

/** Every row is in view. */
export function FlatList({ data, renderItem, keyExtractor = ({ key }) => key, ListEmptyComponent, onViewableItemsChanged }) {
  useEffect(() => onViewableItemsChanged?.({ viewableItems: data.map((item) => ({ item })) }), [data.map(keyExtractor).join()]);
  const rows = data.map((item, index) => createElement(Fragment, { key: keyExtractor(item) }, renderItem({ item, index })));
  return createElement(View, null, data.length === 0 ? ListEmptyComponent : rows);
}
