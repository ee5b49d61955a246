import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { t } from "@parleychat/react/src/base/i18n.ts";
import type { Login } from "./login.ts";
import { Menu, MenuItem } from "@parleychat/react/src/ui/Menu.tsx";
import type { DialogName } from "./Messenger.tsx";
import { setTheme, theme } from "./theme.ts";
import { useMayCreate } from "@parleychat/react/src/state/use-may-create.ts";

/** MainMenu is what concerns the user and not one conversation. */
export function MainMenu({ show, login, listActions }: { show: (dialog: DialogName) => void; login: Login; listActions: ComponentChildren }) {
  const [, redraw] = useState(0);
  const mayCreate = useMayCreate();
  const look = theme();
  const next = look === "system" ? "dark" : look === "dark" ? "light" : "system";
  return (
    <Menu label={t("Menu")}>
      {(close) => (
        <>
          {mayCreate && <MenuItem icon="people" act={() => { close(); show("group"); }}>{t("New group")}</MenuItem>}
          {mayCreate && <MenuItem icon="channel" act={() => { close(); show("channel"); }}>{t("New channel")}</MenuItem>}
          {listActions}
          {(mayCreate || listActions) && <hr />}
          <MenuItem icon="person" act={() => { close(); show("profile"); }}>{t("Your profile")}</MenuItem>
          <MenuItem icon="devices" act={() => { close(); show("devices"); }}>{t("Your devices")}</MenuItem>
          <MenuItem icon="key" act={() => { close(); show("backup"); }}>{t("Encrypted backup")}</MenuItem>
          <MenuItem icon="theme" act={() => { setTheme(next); redraw((n) => n + 1); }}>{{ system: t("Theme: system"), light: t("Theme: light"), dark: t("Theme: dark") }[look]}</MenuItem>
          <MenuItem icon="bell" act={() => { close(); show("notifications"); }}>{t("Notifications")}</MenuItem>
          <hr />
          {"demo" in login && <MenuItem icon="person" act={() => { close(); open(`${location.pathname}#as-somebody-else`, "_blank", "noopener"); }}>{t("Switch user in a new tab")}</MenuItem>}
          <MenuItem icon="leave" danger act={() => { close(); show("logout"); }}>{t("Log out")}</MenuItem>
        </>
      )}
    </Menu>
  );
}
