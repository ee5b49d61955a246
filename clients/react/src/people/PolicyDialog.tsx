import type { Conversation, Policy } from "@parleychat/client";
import { Dialog } from "../ui/Dialog.tsx";
import { t } from "../base/i18n.ts";
import { useFeatures } from "../state/features.ts";
import { useLive } from "../state/live.ts";
import { attempt } from "../ui/Toasts.tsx";

const says = (
  c: Conversation,
): readonly { readonly name: keyof Policy; readonly title: string; readonly text: string; readonly not?: boolean }[] => [
  { name: "adminsSend", title: t("Send messages"), text: t("When off, only admins can send messages."), not: true },
  { name: "membersAdd", title: t("Add and invite people"), text: t("When off, only admins can add people.") },
  {
    name: "membersEdit",
    title: t("Edit name, picture and description"),
    text: c.backendOwned ? t("When off, only admins can edit chat info.") : t("When off, only admins can edit group info."),
  },
  { name: "openHistory", title: t("See messages sent before they joined"), text: t("Applies to members who join from now on.") },
];

/** PolicyDialog sets what members of a group may do. Each change holds at once. */
export function PolicyDialog({ conversation, close }: { conversation: Conversation; close: () => void }) {
  const live = useLive(conversation.id);
  const c = live.client.conversation(conversation.id) ?? conversation;
  const { send, add_members, invite, describe } = c.controls?.permissions ?? {};
  const overridden = { adminsSend: send, membersAdd: add_members && invite, membersEdit: describe, openHistory: false };
  return (
    <Dialog title={t("Member permissions")} close={close} flush>
      {says(c)
        .filter((p) => !overridden[p.name])
        .map((p, i) => {
          const on = c.policy[p.name] !== !!p.not;
          return (
            <button
              key={p.name}
              className="option"
              data-first={i === 0 || undefined}
              role="switch"
              aria-checked={on}
              onClick={() => attempt(live.client.govern(c.id, { [p.name]: !c.policy[p.name] }))}
            >
              <span>
                {p.title}
                <small>
                  {p.text}
                  {p.name === "openHistory" && c.encrypted && ` ${t("They can’t read earlier encrypted messages.")}`}
                </small>
              </span>
              <span className="toggle" />
            </button>
          );
        })}
      <PinSwitch conversation={c} />
    </Dialog>
  );
}

/** Members can pin if they can describe the group, unless an owner overrides that. */
function PinSwitch({ conversation: c }: { conversation: Conversation }) {
  const { client } = useLive();
  const { pin, describe } = c.controls?.permissions ?? {};
  const inherited = describe ?? (c.policy.membersEdit ? "member" : "admin");
  const on = (pin ?? inherited) === "member";
  const next = on ? "admin" : "member";
  const allowed = c.may?.includes("set_permissions");
  if (!useFeatures()("pins")) return null;
  return (
    <button
      className="option"
      role="switch"
      aria-checked={on}
      disabled={!allowed}
      onClick={() => attempt(client.control(c.id, { permissions: { pin: next === inherited ? "default" : next } }))}
    >
      <span>
        {t("Pin messages")}
        <small>{pin ? t("Only an owner can change this.") : t("Goes with editing the name, unless an owner changes it.")}</small>
      </span>
      <span className="toggle" />
    </button>
  );
}
