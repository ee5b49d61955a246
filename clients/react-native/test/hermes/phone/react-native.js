// Stands in for `react-native`. Components are plain elements for the test renderer.
import { createElement, Fragment } from "react";
import { phone } from "./state.js";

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
export const StyleSheet = { create: (styles) => styles };
export const Alert = { alert: (title, text) => console.error(title, text) };
export const BackHandler = { addEventListener: () => ({ remove() {} }) };
export const [Button, Image, Pressable, Text, TextInput, View] = ["Button", "Image", "Pressable", "Text", "TextInput", "View"];

export const FlatList = ({ data, renderItem, keyExtractor, ListEmptyComponent }) =>
  createElement(
    View,
    null,
    data.length === 0 ? ListEmptyComponent : data.map((item) => createElement(Fragment, { key: keyExtractor(item) }, renderItem({ item }))),
  );
