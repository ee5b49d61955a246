// The page of ../screens.test.mjs, which also holds the other users' clients.
import { Client, locationMessage } from "@parleychat/client";
import { encryption } from "@parleychat/client/encryption";
import { ParleyProvider } from "@parleychat/react-native";
import { Chat, useColors } from "@parleychat/react-native/components";
import { pickPhotos } from "@parleychat/react-native/photos";
import FirstApp from "first-app";
import { Fragment, StrictMode } from "react";
import { createRoot } from "react-dom/client";
import { Text } from "react-native";

function Order({ card, children }) {
  const { accent } = useColors();
  return (
    <>
      <Text style={{ color: accent, fontSize: 17, fontWeight: "700" }}>Order {card.number.toUpperCase()}</Text>
      {children}
    </>
  );
}

const root = createRoot(document.getElementById("root"), { onCaughtError() {} });
const { EXPO_PUBLIC_PARLEY_URL: url, EXPO_PUBLIC_PARLEY_TOKEN: token } = process.env;

Object.assign(globalThis, {
  locationMessage,
  openPeer: (token) => Client.open({ url, token: () => token, encryption: encryption() }),
  showFirstApp: () => root.render(<FirstApp />),
  // In Strict Mode, react-native-web removes a new Modal from the page until its next render.
  show({ chat, strict = true, ...provider }) {
    const Mode = strict ? StrictMode : Fragment;
    root.render(
      <Mode>
        <ParleyProvider url={url} token={token} cards={{ "shop.order": Order }} {...provider}>
          <Chat
            pickFiles={pickPhotos}
            menuItems={({ text }) => [{ label: "Report", onPress: () => (globalThis.reported = text) }]}
            onOpenFile={(_, { name }) => (globalThis.opened = name)}
            {...chat}
          />
        </ParleyProvider>
      </Mode>,
    );
  },
});
