import { presentNotification } from "@parleychat/react-native/push";
import { registerRootComponent } from "expo";
import { registerTaskAsync } from "expo-notifications";
import { defineTask } from "expo-task-manager";
import { App } from "./App";

// The system runs this task for a push, also while the app is closed.
defineTask("parley", ({ data }) => presentNotification(data));
registerTaskAsync("parley").catch(console.warn);

registerRootComponent(App);
