import { kinds } from "./format.ts";
import { go, link } from "./route.ts";

export function ConversationFilters({ params }: { params: URLSearchParams }) {
  const field = (label: string, name: string, placeholder?: string) => (
    <label>
      {label}
      <input name={name} defaultValue={params.get(name) ?? ""} placeholder={placeholder} autocapitalize="off" />
    </label>
  );
  return (
    <form
      class="filters"
      role="search"
      onSubmit={(e) => {
        e.preventDefault();
        go(link("conversations", Object.fromEntries([...new FormData(e.currentTarget)].map(([name, value]) => [name, String(value)]))));
      }}
    >
      <label>
        Kind
        <select name="kind">
          <option value="">Any</option>
          {Object.entries(kinds).map(([kind, name]) => (
            <option key={kind} value={kind} selected={params.get("kind") === kind}>
              {name}
            </option>
          ))}
        </select>
      </label>
      {field("Member", "member")}
      {field("Metadata", "metadata", "status:open")}
      {field("Last message not from", "not_from")}
      {field("External ID", "external_id")}
      <button>Filter</button>
    </form>
  );
}
