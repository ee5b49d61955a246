import { query } from "./api.ts";
import { date } from "./format.ts";
import { Pager } from "./Pager.tsx";
import { Result } from "./Result.tsx";
import { Table } from "./Table.tsx";
import type { UserList } from "./types.ts";
import { useLoad } from "./use-load.ts";
import { UserLink } from "./UserLink.tsx";
import { UserStatus } from "./UserStatus.tsx";

export function AllUsers({ params }: { params: URLSearchParams }) {
  const list = useLoad<UserList>(`/users${query({ cursor: params.get("cursor") ?? "", limit: 50 })}`);
  return (
    <Result of={list}>
      {({ users, cursor }) => (
        <>
          <Table
            label="Users"
            rows={users}
            empty="No users yet."
            columns={{
              User: (u) => (
                <>
                  <UserLink user={u.user} /> {u.service && <span class="tag">Service account</span>}
                </>
              ),
              Created: (u) => date(u.created),
              Status: (u) => <UserStatus user={u} />,
            }}
          />
          <Pager screen="users" params={params} next={cursor} />
        </>
      )}
    </Result>
  );
}
