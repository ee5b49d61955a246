import { ActionButton } from "./ActionButton.tsx";
import { path } from "./api.ts";
import { reinstate, revokeDevice, suspend } from "./changes.tsx";
import { date } from "./format.ts";
import { Heading } from "./Heading.tsx";
import { Result } from "./Result.tsx";
import { link } from "./route.ts";
import { Table } from "./Table.tsx";
import type { User } from "./types.ts";
import { useLoad } from "./use-load.ts";

export function UserScreen({ name }: { name: string }) {
  const user = useLoad<User>(path`/users/${name}`);
  return (
    <>
      <Heading title={name}>
        {user.data && <ActionButton action={(user.data.suspended ? reinstate : suspend)(name)} after={user.reload} />}
      </Heading>
      <Result of={user}>
        {(u) => (
          <>
            <dl class="card">
              <dt>Name</dt>
              <dd>
                <bdi>{u.name || "–"}</bdi> {u.service && <span class="tag">Service account</span>}
              </dd>
              <dt>Status</dt>
              <dd>{u.suspended ? <span class="tag bad">Suspended</span> : "Active"}</dd>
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
              <dt>Conversations</dt>
              <dd>
                <a href={link("conversations", { member: name })}>Show their conversations</a>
              </dd>
            </dl>
            <h2>Devices</h2>
            <Table
              label="Devices"
              rows={u.devices}
              empty="No devices."
              columns={{
                Device: (d) => <bdi class="strong">{d.name || d.id}</bdi>,
                Platform: (d) => <bdi>{d.platform || "–"}</bdi>,
                Added: (d) => date(d.created),
                "Last seen": (d) => date(d.seen),
                Push: (d) => d.push ?? "–",
                Action: (d) => (
                  <ActionButton action={revokeDevice(name, d)} after={user.reload}>
                    {d.name || d.id}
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
