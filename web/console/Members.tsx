import { useState } from "preact/hooks";
import { ActionButton } from "./ActionButton.tsx";
import { path } from "./api.ts";
import { ban, liftBan, liftSilence, silence } from "./changes.tsx";
import { count, date } from "./format.ts";
import { Name } from "./Name.tsx";
import type { Bans, Conversation } from "./types.ts";
import { useLoad } from "./use-load.ts";
import { UserLink } from "./UserLink.tsx";

const shownAtFirst = 20;

/** The members of a conversation, and the users who are banned from it. */
export function Members({ conversation: { id, kind, members }, onChanged }: { conversation: Conversation; onChanged: () => void }) {
  const bans = useLoad<Bans>(path`/conversations/${id}/bans`);
  const [all, setAll] = useState(false);
  const ends = new Map(Object.entries(bans.data?.until ?? {}));
  const services = members.filter((m) => m.service).length;
  const changed = () => {
    bans.reload();
    onChanged();
  };
  return (
    <>
      <h2>
        {count(members.length - services, "member")}
        {services > 0 && ` and ${count(services, "service account")}`}
      </h2>
      <ul class="card rows">
        {members.slice(0, all ? undefined : shownAtFirst).map(({ user, role, service, silenced_until: until }, i) => (
          <li key={user || i}>
            <p class="byline">
              <UserLink user={user} />
              {role !== "member" && <span class="tag">{role}</span>}
              {service && <span class="tag">Service account</span>}
              {until && <span class="soft">Silenced until {date(until)}</span>}
            </p>
            {user && (
              <div class="buttons">
                <ActionButton action={(until ? liftSilence : silence)(id, user)} after={onChanged}>
                  <Name user={user} />
                </ActionButton>
                {kind !== "direct" && (
                  <ActionButton action={ban(id, user)} after={changed}>
                    <Name user={user} />
                  </ActionButton>
                )}
              </div>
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
                  <UserLink user={user} />
                  {ends.has(user) && <span class="soft">until {date(ends.get(user))}</span>}
                </p>
                <ActionButton action={liftBan(id, user)} after={changed}>
                  <Name user={user} />
                </ActionButton>
              </li>
            ))}
          </ul>
        </>
      )}
    </>
  );
}
