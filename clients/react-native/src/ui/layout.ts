import { StyleSheet } from "react-native";

export const layout = StyleSheet.create({
  fill: { flex: 1 },
  row: { flexDirection: "row", alignItems: "center", gap: 6 },
  /** Lines of text that take the rest of a row. They start at the layout's side, whatever their own script. */
  lines: { flexGrow: 1, flexShrink: 1, alignItems: "flex-start" },
  center: { alignItems: "center", justifyContent: "center" },
  cover: { position: "absolute", top: 0, bottom: 0, left: 0, right: 0 },
  bar: { flexDirection: "row", alignItems: "center", gap: 10, minHeight: 60, paddingHorizontal: 16, borderBottomWidth: 1 },
});
