import { useState } from "react";
import type { Conversation, ConversationId, Member, Role } from "@parleychat/client";
import { Avatar } from "../ui/Avatar.tsx";
import { Confirm } from "../ui/Dialog.tsx";
import { t } from "../base/i18n.ts";
import { useLive } from "../state/live.ts";
import { may, rank } from "../base/may.ts";
import { Menu, MenuItem } from "../ui/Menu.tsx";
import { VerifyDialog } from "../ui/on-demand.tsx";
import { attempt, refusals } from "../ui/Toasts.tsx";
import { Verified } from "../encryption/Verified.tsx";
import { untilTime } from "../base/format.ts";
import { DurationDialog } from "./DurationDialog.tsx";
import { useMayCreate } from "../state/use-may-create.ts";
import { directWith } from "../people/people.ts";
import { UserIdLine } from "../people/UserIdLine.tsx";
import { serverNow } from "../base/server-time.ts";

/** MemberRow is a member of a group, and what the user may do about him. */
export function MemberRow({
  conversation: c,
  member: m,
  go,
  silenced,
}: {
  conversation: Conversation;
  member: Member;
  go: (id: ConversationId) => void;
  /** Called when a silence was set or lifted. */
  silenced: () => void;
}) {
  const live = useLive("people", "presence");
  const [removing, setRemoving] = useState(false);
  const [verifying, verify] = useState(false);
  const [silencing, setSilencing] = useState(false);
  const me = m.user === live.client.user;
  const p = live.person(m.user);
  const presence = live.presence(m.user);
  const mayRemove = !me && may.remove(c) && rank[m.role] < rank[c.role];
  const mayRole = !me && may.setRoles(c);
  const maySilence = may.silence(c) && rank[m.role] < rank[c.role];
  const mayCreate = useMayCreate();
  const direct = mayCreate ? undefined : directWith(live, m.user);
  const mayMessage = mayCreate || !!direct;
  const until = m.silencedUntil && m.silencedUntil.getTime() > serverNow() ? m.silencedUntil : undefined;
  const silence = (end?: Date) => void attempt(live.client.silence(c.id, m.user, end).then(silenced));
  const give = (role: Exclude<Role, "none">) => attempt(live.client.setRole(c.id, m.user, role), refusals().role);

  return (
    <li className="person">
      <Avatar id={m.user} name={p.name} picture={p.picture} size="medium" online={!me && !!presence?.online} />
      <span className="text">
        <bdi className="one-line">{me ? t("You") : p.name}</bdi>
        <UserIdLine person={p} />
        {until && <small>{t("Silenced until {time}", { time: untilTime(until.getTime()) })}</small>}
      </span>
      {c.encrypted && !me && <Verified conversation={c} user={m.user} />}
      {m.role !== "member" && <span className="role">{m.role === "owner" ? t("owner") : t("admin")}</span>}
      {!me && (mayMessage || c.encrypted || mayRole || maySilence || mayRemove) && (
        <Menu label={t("Options for {name}", { name: p.name })}>
          {(close) => (
            <>
              {mayMessage && (
                <MenuItem
                  icon="chat"
                  act={() => {
                    close();
                    if (direct) return go(direct.id);
                    void attempt(
                      live.client.createDirect(m.user).then((d) => go(d.id)),
                      refusals().create,
                    );
                  }}
                >
                  {t("Message {name}", { name: p.name })}
                </MenuItem>
              )}
              {c.encrypted && (
                <MenuItem
                  icon="lock"
                  act={() => {
                    close();
                    verify(true);
                  }}
                >
                  {t("Verify safety number")}
                </MenuItem>
              )}
              {mayRole && m.role !== "admin" && (
                <MenuItem
                  icon="key"
                  act={() => {
                    close();
                    void give("admin");
                  }}
                >
                  {t("Make admin")}
                </MenuItem>
              )}
              {mayRole && m.role !== "owner" && (
                <MenuItem
                  icon="key"
                  act={() => {
                    close();
                    void give("owner");
                  }}
                >
                  {t("Make owner")}
                </MenuItem>
              )}
              {mayRole && m.role !== "member" && (
                <MenuItem
                  icon="person"
                  act={() => {
                    close();
                    void give("member");
                  }}
                >
                  {t("Change to member")}
                </MenuItem>
              )}
              {maySilence && (
                <MenuItem
                  icon="muted"
                  act={() => {
                    close();
                    if (until) silence();
                    else setSilencing(true);
                  }}
                >
                  {until ? t("Lift silence") : t("Silence")}
                </MenuItem>
              )}
              {mayRemove && (
                <MenuItem
                  icon="trash"
                  danger
                  act={() => {
                    close();
                    setRemoving(true);
                  }}
                >
                  {c.kind === "channel" ? t("Remove from channel") : c.backendOwned ? t("Remove") : t("Remove from group")}
                </MenuItem>
              )}
            </>
          )}
        </Menu>
      )}
      {verifying && <VerifyDialog conversation={c} user={m.user} close={() => verify(false)} />}
      {silencing && (
        <DurationDialog
          title={t("Silence")}
          text={t("{name} can read, but not write, for this long.", { name: p.name })}
          choices={[600, 3_600, 86_400, 604_800]}
          choose={(seconds) => silence(new Date(serverNow() + seconds * 1000))}
          close={() => setSilencing(false)}
        />
      )}
      {removing && (
        <Confirm
          title={t("Remove {name}?", { name: p.name })}
          action={t("Remove")}
          close={() => setRemoving(false)}
          text={
            c.kind === "channel"
              ? t("{name} will no longer receive messages from this channel.", { name: p.name })
              : c.backendOwned
                ? t("{name} will no longer receive messages from this chat.", { name: p.name })
                : t("{name} will no longer receive messages from this group.", { name: p.name })
          }
          act={() => void attempt(live.client.removeMembers(c.id, [m.user]))}
        />
      )}
    </li>
  );
}
