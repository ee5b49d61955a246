import { ParleyProvider } from "@parleychat/react-native";
import { notificationOf, usePush } from "@parleychat/react-native/push";
import { requestPermissionsAsync, useLastNotificationResponse } from "expo-notifications";
import { useEffect, useState } from "react";
import { BackHandler, KeyboardAvoidingView } from "react-native";
import { SafeAreaProvider, SafeAreaView } from "react-native-safe-area-context";
import { ChatScreen } from "./ChatScreen";
import { ListScreen } from "./ListScreen";
import { styles } from "./styles";

// A real app passes a function that fetches the token from its own backend.
const url = process.env.EXPO_PUBLIC_PARLEY_URL;
const token = process.env.EXPO_PUBLIC_PARLEY_TOKEN;

export function App() {
  return (
    <SafeAreaProvider>
      <SafeAreaView style={styles.screen}>
        <KeyboardAvoidingView style={styles.screen} behavior="padding">
          <ParleyProvider url={url} token={token}>
            <Screens />
          </ParleyProvider>
        </KeyboardAvoidingView>
      </SafeAreaView>
    </SafeAreaProvider>
  );
}

function Screens() {
  const [open, setOpen] = useState<string>();

  const [granted, setGranted] = useState(false);
  useEffect(() => void requestPermissionsAsync().then((permission) => setGranted(permission.granted)), []);
  usePush({ enabled: granted });

  const tap = useLastNotificationResponse();
  useEffect(() => {
    const conversation = notificationOf(tap)?.conversation;
    if (conversation) setOpen(conversation);
  }, [tap]);

  useEffect(() => {
    if (!open) return;
    const back = BackHandler.addEventListener("hardwareBackPress", () => {
      setOpen(undefined);
      return true;
    });
    return () => back.remove();
  }, [open]);

  return open ? <ChatScreen key={open} id={open} onBack={() => setOpen(undefined)} /> : <ListScreen onOpen={setOpen} />;
}
