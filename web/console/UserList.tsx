import { AllUsers } from "./AllUsers.tsx";
import { Filters } from "./Filters.tsx";
import { FoundUsers } from "./FoundUsers.tsx";
import { Heading } from "./Heading.tsx";

export function UserList({ params }: { params: URLSearchParams }) {
  const text = params.get("q") ?? "";
  return (
    <>
      <Heading title="Users" />
      <Filters screen="users">
        <label>
          Name or ID
          <input name="q" type="search" defaultValue={text} maxLength={128} autocapitalize="off" />
        </label>
        <button>Find</button>
      </Filters>
      {text.trim() ? <FoundUsers text={text} /> : <AllUsers params={params} />}
    </>
  );
}
