import { query } from "./api.ts";
import { date } from "./format.ts";
import { Heading } from "./Heading.tsx";
import { Pager } from "./Pager.tsx";
import { Result } from "./Result.tsx";
import { go, link } from "./route.ts";
import { Table } from "./Table.tsx";
import type { ListedUser } from "./types.ts";
import { useLoad } from "./use-load.ts";
import { UserLink } from "./UserLink.tsx";

export function UserList({ params }: { params: URLSearchParams }) {
  const list = useLoad<{ users: ListedUser[]; cursor?: string }>(`/users${query({ cursor: params.get("cursor") ?? "", limit: 50 })}`);
  return (
    <>
      <Heading title="Users" />
      <form
        class="filters"
        role="search"
        onSubmit={(e) => {
          e.preventDefault();
          go(link("users", { id: String(new FormData(e.currentTarget).get("user")) }));
        }}
      >
        <label>
          Exact user name
          <input name="user" required maxLength={128} autocapitalize="off" />
        </label>
        <button>Find</button>
      </form>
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
                    <UserLink name={u.user} /> {u.service && <span class="tag">Service account</span>}
                  </>
                ),
                Name: (u) => <bdi>{u.name || "–"}</bdi>,
                Created: (u) => date(u.created),
                Status: (u) => (u.suspended ? <span class="tag bad">Suspended</span> : "Active"),
              }}
            />
            <Pager screen="users" params={params} next={cursor} />
          </>
        )}
      </Result>
    </>
  );
}
