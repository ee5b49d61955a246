import { useEffect, useMemo, useState } from "preact/hooks";
import type { DialogName as ChatDialog } from "@parleychat/react/src/list/ConversationList.tsx";
import { Panes } from "@parleychat/react/src/shell/Panes.tsx";
import { CloseOnBackContext } from "@parleychat/react/src/state/back.ts";
import { MessageLinkContext } from "@parleychat/react/src/state/message-link.ts";
import { useBadge } from "@parleychat/react/src/list/use-badge.ts";
import { chunk } from "@parleychat/react/src/ui/chunk.ts";
import { giveUp } from "@parleychat/react/src/ui/on-demand.tsx";
import icon from "./icon.svg";
import { useLive } from "./live.ts";
import type { Login } from "./login.ts";
import { appName } from "./settings.ts";
import { MainMenu } from "./MainMenu.tsx";
import { closeOnBack, messageLink, useRoute } from "./route.ts";
import { setBadge } from "./tray.ts";
import { toneOn } from "./notifications.ts";
import { FeaturesContext } from "@parleychat/react/src/state/features.ts";

type OwnDialog = "notifications" | "logout";
export type DialogName = ChatDialog | OwnDialog;

/** Messenger shows the chat as a whole page: with routing, the main menu and notifications. */
export function Messenger({ login, logOut }: { login: Login; logOut: (force: boolean) => Promise<void> }) {
  const live = useLive();
  const route = useRoute();
  const [dialog, setDialog] = useState<OwnDialog | null>(null);
  const close = () => setDialog(null);
  useOwnDialogs(true);
  // A demo user's ID is the name that they log in with. The tone's setting is read at each use, because any tab can change it.
  const features = useMemo(() => ({ userIds: "demo" in login, get sound() { return toneOn(); } }), [login]);
  return (
    <MessageLinkContext.Provider value={messageLink}>
      <FeaturesContext.Provider value={features}>
        <CloseOnBackContext.Provider value={closeOnBack}>
          <Panes
            route={route} wholePage logo={<img src={icon} alt="" />} notify={(...message) => void live.notifications.show(...message)}
            menu={(show, listActions) => <MainMenu login={login} listActions={listActions} show={(name) => (name === "notifications" || name === "logout" ? setDialog(name) : show(name))} />}
          />
        </CloseOnBackContext.Provider>
      </FeaturesContext.Provider>
      <UnreadCount />
      <Calls />
      {dialog && <ShownDialog name={dialog} close={close} logOut={logOut} />}
    </MessageLinkContext.Provider>
  );
}

export const useOwnDialogs = chunk(() => import("./own-dialogs.ts"));

function ShownDialog({ name, close, logOut }: { name: OwnDialog; close: () => void; logOut: (force: boolean) => Promise<void> }) {
  const dialogs = useOwnDialogs(true, () => giveUp(close));
  if (!dialogs) return null;
  return name === "logout" ? <dialogs.LogoutDialog close={close} logOut={logOut} /> : <dialogs.NotificationsDialog close={close} />;
}

const useCallLayer = chunk(() => import("@parleychat/react/src/calls/CallLayer.tsx"));

/** Calls loads the code of calls once a server that offers them has been reached. */
function Calls() {
  const live = useLive("connection");
  const loaded = useCallLayer(!!live.lastOnline && live.client.supports("calls"));
  return loaded ? <loaded.CallLayer /> : null;
}

/** UnreadCount shows the number of unread messages in the page's title and on the app's icon. */
function UnreadCount() {
  const unread = useBadge();
  useEffect(() => {
    document.title = unread ? `(${unread}) ${appName}` : appName;
    void setBadge(unread);
  }, [unread]);
  return null;
}
