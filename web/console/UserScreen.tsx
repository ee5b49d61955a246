import { ActionButton } from "./ActionButton.tsx";
import { path, useApi } from "./api.ts";
import { Avatar } from "./Avatar.tsx";
import { reinstate, revokeDevice, suspend } from "./changes.tsx";
import { date } from "./format.ts";
import { Heading } from "./Heading.tsx";
import { Name } from "./Name.tsx";
import { Result } from "./Result.tsx";
import { link } from "./route.ts";
import { Table } from "./Table.tsx";
import type { User } from "./types.ts";
import { useLoad } from "./use-load.ts";
import { UserMessages } from "./UserMessages.tsx";
import { UserReports } from "./UserReports.tsx";
import { UserStatus } from "./UserStatus.tsx";

export function UserScreen({ name }: { name: string }) {
  const api = useApi();
  const user = useLoad<User>(path`/users/${name}`);
  return (
    <>
      <Heading title={<Name user={name} />} picture={<Avatar user={name} />}>
        {user.data && !user.data.erasing && <ActionButton action={(user.data.suspended ? reinstate : suspend)(name)} after={user.reload} />}
      </Heading>
      <Result of={user}>
        {(u) => (
          <>
            <dl class="card">
              <dt>Status</dt>
              <dd>
                <UserStatus user={u} /> {u.service && <span class="tag">Service account</span>}
              </dd>
              {u.suspended && (
                <>
                  <dt>Until</dt>
                  <dd>{u.suspension?.until ? date(u.suspension.until) : "They are reinstated"}</dd>
                  <dt>Reason</dt>
                  <dd class="text" dir="auto">
                    {u.suspension?.reason || "None given"}
                  </dd>
                </>
              )}
              <dt>Last seen</dt>
              <dd>{date(u.seen)}</dd>
              {u.metadata && (
                <>
                  <dt>Metadata</dt>
                  <dd>
                    <code>{JSON.stringify(u.metadata)}</code>
                  </dd>
                </>
              )}
              {api.allows("conversations") && !u.erasing && (
                <>
                  <dt>Conversations</dt>
                  <dd>
                    <a href={link("conversations", { member: name })}>Show their conversations</a>
                  </dd>
                </>
              )}
              {api.allows("audit") && (
                <>
                  <dt>Audit log</dt>
                  <dd>
                    <a href={link("audit", { user: name })}>Show the actions on them</a>
                  </dd>
                </>
              )}
              <dt>User ID</dt>
              <dd>
                <details>
                  <summary>Show</summary>
                  <code>{name}</code>
                </details>
              </dd>
            </dl>
            {!u.erasing && (
              <>
                <h2>Reports about them</h2>
                <UserReports name={name} />
              </>
            )}
            <h2>Messages</h2>
            <UserMessages name={name} erasing={u.erasing} />
            <h2>Devices</h2>
            <Table
              label="Devices"
              rows={u.devices}
              empty="No devices."
              columns={{
                Device: (d) => <bdi class="strong">{d.name || "Unnamed device"}</bdi>,
                Platform: (d) => <bdi>{d.platform || "–"}</bdi>,
                Added: (d) => date(d.created),
                "Last seen": (d) => date(d.seen),
                Push: (d) => d.push ?? "–",
                Action: (d) =>
                  !u.erasing && (
                    <ActionButton action={revokeDevice(name, d)} after={user.reload}>
                      {d.name || "unnamed device"}
                    </ActionButton>
                  ),
              }}
            />
          </>
        )}
      </Result>
    </>
  );
}
