import { StyleSheet } from "react-native";

export const styles = StyleSheet.create({
  screen: { flex: 1, backgroundColor: "white" },
  grow: { flex: 1 },
  bar: { flexDirection: "row", alignItems: "center", gap: 12, padding: 12 },
  title: { flex: 1, fontSize: 20, fontWeight: "600" },
  name: { fontSize: 16, fontWeight: "600" },
  quiet: { flexShrink: 1, color: "#5f6368" },
  unread: {
    minWidth: 24,
    padding: 3,
    borderRadius: 12,
    overflow: "hidden",
    textAlign: "center",
    color: "white",
    backgroundColor: "#0b57d0",
  },
  input: { flex: 1, maxHeight: 120, padding: 10, borderRadius: 8, backgroundColor: "#f1f3f4" },
  bubble: {
    alignSelf: "flex-start",
    maxWidth: "80%",
    marginHorizontal: 12,
    marginVertical: 3,
    padding: 10,
    borderRadius: 12,
    backgroundColor: "#f1f3f4",
  },
  own: { alignSelf: "flex-end", backgroundColor: "#d3e3fd" },
  photo: { width: 220, height: 165, borderRadius: 8 },
});
