import { useContext } from "react";
import type { Conversation } from "@parleychat/client";
import { t } from "../base/i18n.ts";
import { isUnread } from "../base/waiting.ts";
import { CloseMenu, MenuItem } from "../ui/Menu.tsx";

interface Props {
  shown: readonly Conversation[];
  select: () => void;
  markAll: () => void;
}

/** ListActions are the items of the list's menu that act on the chats in it. */
export function ListActions({ shown, select, markAll }: Props) {
  const close = useContext(CloseMenu);
  const ask = () => {
    close?.();
    markAll();
  };
  return (
    <>
      <MenuItem icon="check" act={select}>
        {t("Select chats")}
      </MenuItem>
      {shown.some(isUnread) && (
        <MenuItem icon="envelope" act={ask}>
          {t("Mark all as read")}
        </MenuItem>
      )}
    </>
  );
}
