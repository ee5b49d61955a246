import { ParleyProvider, useOpenThread } from "@parleychat/react-native";
import { Chat, useColors } from "@parleychat/react-native/components";
import { pickPhotos } from "@parleychat/react-native/photos";
import { notificationOf, usePush } from "@parleychat/react-native/push";
import { requestPermissionsAsync, useLastNotificationResponse } from "expo-notifications";
import { useEffect, useState } from "react";
import { SafeAreaView } from "react-native-safe-area-context";

// A real app passes a function that fetches the token from its own backend.
const url = process.env.EXPO_PUBLIC_PARLEY_URL;
const token = process.env.EXPO_PUBLIC_PARLEY_TOKEN;

export function App() {
  return (
    <ParleyProvider url={url} token={token} theme="system" locale={Intl.DateTimeFormat().resolvedOptions().locale}>
      <Screens />
    </ParleyProvider>
  );
}

function Screens() {
  const { bg } = useColors();
  const [open, setOpen] = useState<string | null>(null);

  const [granted, setGranted] = useState(false);
  useEffect(() => void requestPermissionsAsync().then((permission) => setGranted(permission.granted)), []);
  usePush({ enabled: granted });

  const openThread = useOpenThread();
  const tap = useLastNotificationResponse();
  useEffect(() => {
    const tapped = notificationOf(tap);
    if (tapped) setOpen(tapped.conversation);
    if (tapped?.thread) openThread(tapped.conversation, tapped.thread);
  }, [tap, openThread]);

  return (
    <SafeAreaView style={{ flex: 1, backgroundColor: bg }}>
      <Chat conversation={open} onConversationChange={setOpen} pickFiles={pickPhotos} />
    </SafeAreaView>
  );
}
