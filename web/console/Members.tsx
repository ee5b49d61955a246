import { useState } from "preact/hooks";
import { ActionButton } from "./ActionButton.tsx";
import { path } from "./api.ts";
import { ban, liftBan } from "./changes.tsx";
import { count } from "./format.ts";
import type { Conversation } from "./types.ts";
import { useLoad } from "./use-load.ts";
import { UserLink } from "./UserLink.tsx";

const shownAtFirst = 20;

/** The members of a conversation, and the users who are banned from it. */
export function Members({ conversation: { id, kind, members }, onChanged }: { conversation: Conversation; onChanged: () => void }) {
  const bans = useLoad<{ users: string[] }>(path`/conversations/${id}/bans`);
  const [all, setAll] = useState(false);
  const changed = () => {
    bans.reload();
    onChanged();
  };
  return (
    <>
      <h2>{count(members.length, "member")}</h2>
      <ul class="card rows">
        {members.slice(0, all ? undefined : shownAtFirst).map(({ user, name, role }, i) => (
          <li key={user || i}>
            <p class="byline">
              <UserLink name={user} />
              <bdi class="soft">{name}</bdi>
              {role !== "member" && <span class="tag">{role}</span>}
            </p>
            {kind !== "direct" && user && (
              <ActionButton action={ban(id, user)} after={changed}>
                {user}
              </ActionButton>
            )}
          </li>
        ))}
      </ul>
      {!all && members.length > shownAtFirst && (
        <div class="buttons">
          <button onClick={() => setAll(true)}>Show all members</button>
        </div>
      )}
      {bans.data && bans.data.users.length > 0 && (
        <>
          <h2>Banned</h2>
          <ul class="card rows">
            {bans.data.users.map((user) => (
              <li key={user}>
                <p class="byline">
                  <UserLink name={user} />
                </p>
                <ActionButton action={liftBan(id, user)} after={changed}>
                  {user}
                </ActionButton>
              </li>
            ))}
          </ul>
        </>
      )}
    </>
  );
}
