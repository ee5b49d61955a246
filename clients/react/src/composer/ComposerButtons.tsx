import { useRef } from "react";
import { language, t } from "../base/i18n.ts";
import { Icon } from "../ui/Icon.tsx";
import { Menu, MenuItem, type Place } from "../ui/Menu.tsx";

/** An action is false while it is not offered. */
interface Props {
  pickEmoji: ((at: Place) => void) | false;
  attach: ((files: File[]) => void) | false;
  createPoll: (() => void) | false;
}

/** ComposerButtons renders the buttons before the input, and the menu that the style sheet shows instead where there is little space. */
export function ComposerButtons({ pickEmoji, attach, createPoll }: Props) {
  const box = useRef<HTMLDivElement>(null);
  const input = useRef<HTMLInputElement>(null);
  const above = (): Place => {
    const { left, right, top } = box.current!.getBoundingClientRect();
    return { x: language().dir === "rtl" ? right : left, y: top - 14 };
  };
  const actions = [
    pickEmoji && ({ icon: "smile", label: t("Insert emoji"), act: () => pickEmoji(above()) } as const),
    attach && ({ icon: "clip", label: t("Attach files"), act: () => input.current!.click() } as const),
    createPoll && ({ icon: "poll", label: t("Create a poll"), act: createPoll } as const),
  ].filter((action) => action !== false);
  return (
    <div className="composer-actions" ref={box}>
      {actions.length > 1 && (
        <Menu label={t("Insert")} icon="plus">
          {(close) =>
            actions.map(({ icon, label, act }) => (
              <MenuItem
                key={icon}
                icon={icon}
                act={() => {
                  close();
                  act();
                }}
              >
                {label}
              </MenuItem>
            ))
          }
        </Menu>
      )}
      {/* The poll's button follows the input, so that it stays when a slot replaces these. */}
      {actions
        .filter(({ icon }) => icon !== "poll")
        .map(({ icon, label, act }) => (
          <button key={icon} type="button" className="icon-button" aria-label={label} aria-haspopup="dialog" onClick={act}>
            <Icon name={icon} />
          </button>
        ))}
      {attach && (
        <input
          ref={input}
          type="file"
          multiple
          hidden
          aria-label={t("Files")}
          onChange={(e) => {
            const files = [...(e.currentTarget.files ?? [])];
            e.currentTarget.value = "";
            if (files.length > 0) attach(files);
          }}
        />
      )}
    </div>
  );
}
