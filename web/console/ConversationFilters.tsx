import { Filters } from "./Filters.tsx";
import { kinds } from "./format.ts";
import { PersonField } from "./PersonField.tsx";

export function ConversationFilters({ params }: { params: URLSearchParams }) {
  const field = (label: string, name: string, placeholder?: string) => (
    <label>
      {label}
      <input name={name} defaultValue={params.get(name) ?? ""} placeholder={placeholder} autocapitalize="off" />
    </label>
  );
  return (
    <Filters screen="conversations">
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
      <PersonField label="Member" name="member" initial={params.get("member") ?? ""} />
      {field("Metadata", "metadata", "status:open")}
      <PersonField label="Last message not from" name="not_from" initial={params.get("not_from") ?? ""} />
      {field("External ID", "external_id")}
      <button>Filter</button>
    </Filters>
  );
}
