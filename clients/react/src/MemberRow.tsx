import { useState } from "react";
import type { Conversation, ConversationId, Member, Role } from "@parleychat/client";
import { Avatar } from "./Avatar.tsx";
import { Confirm } from "./Dialog.tsx";
import { useLive } from "./live.ts";
import { rank } from "./may.ts";
import { Menu, MenuItem } from "./Menu.tsx";
import { VerifyDialog } from "./on-demand.tsx";
import { attempt, refusals } from "./Toasts.tsx";
import { Verified } from "./Verified.tsx";

/** MemberRow is a member of a group, and what the user may do about him. */
export function MemberRow({ conversation: c, member: m, go }: { conversation: Conversation; member: Member; go: (id: ConversationId) => void }) {
  const live = useLive("people", "presence");
  const [removing, setRemoving] = useState(false);
  const [verifying, verify] = useState(false);
  const me = m.user === live.client.user;
  const p = live.person(m.user);
  const presence = live.presence(m.user);
  const mayRemove = !me && rank[c.role] >= rank.admin && rank[m.role] < rank[c.role];
  const mayRole = !me && c.role === "owner";
  const give = (role: Exclude<Role, "none">) => attempt(live.client.setRole(c.id, m.user, role), refusals.role);

  return (
    <li className="person">
      <Avatar id={m.user} name={p.name} picture={p.picture} size="medium" online={!me && !!presence?.online} />
      <span className="text">
        <bdi className="one-line">{me ? "You" : p.name}</bdi>
        {p.name !== m.user && <small className="one-line" dir="auto">{m.user}</small>}
      </span>
      {c.encrypted && !me && <Verified conversation={c} user={m.user} />}
      {m.role !== "member" && <span className="role">{m.role}</span>}
      {!me && (
        <Menu label={`Options for ${p.name}`}>
          {(close) => (
            <>
              <MenuItem icon="chat" act={() => { close(); void attempt(live.client.createDirect(m.user).then((d) => go(d.id)), refusals.create); }}>Message {p.name}</MenuItem>
              {c.encrypted && <MenuItem icon="lock" act={() => { close(); verify(true); }}>Verify safety number</MenuItem>}
              {mayRole && m.role !== "admin" && <MenuItem icon="key" act={() => { close(); void give("admin"); }}>Make admin</MenuItem>}
              {mayRole && m.role !== "owner" && <MenuItem icon="key" act={() => { close(); void give("owner"); }}>Make owner</MenuItem>}
              {mayRole && m.role !== "member" && <MenuItem icon="person" act={() => { close(); void give("member"); }}>Change to member</MenuItem>}
              {mayRemove && <MenuItem icon="trash" danger act={() => { close(); setRemoving(true); }}>Remove from {c.kind}</MenuItem>}
            </>
          )}
        </Menu>
      )}
      {verifying && <VerifyDialog conversation={c} user={m.user} close={() => verify(false)} />}
      {removing && (
        <Confirm title={`Remove ${p.name}?`} text={`${p.name} will no longer receive messages from this ${c.kind}.`} action="Remove" close={() => setRemoving(false)}
          act={() => void attempt(live.client.removeMembers(c.id, [m.user]))} />
      )}
    </li>
  );
}
