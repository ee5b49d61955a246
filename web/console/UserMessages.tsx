import { useState } from "preact/hooks";
import { path, query } from "./api.ts";
import { FoundMessages } from "./FoundMessages.tsx";

/** Searches the messages that a user has written. The words stay out of the address, and so out of the browser's history. */
export function UserMessages({ name, erasing }: { name: string; erasing?: boolean }) {
  const [search, setSearch] = useState({ target: "", round: 0 });

  function submit(values: FormData) {
    const filters = { q: String(values.get("q")), sender: name };
    // A user's own search leaves out what they have deleted for themselves.
    const target =
      erasing || values.has("everywhere")
        ? `/search/messages${query({ ...filters, archive: "true" })}`
        : path`/users/${name}/search/messages` + query(filters);
    setSearch({ target, round: search.round + 1 });
  }

  return (
    <>
      <form
        class="filters"
        role="search"
        onSubmit={(e) => {
          e.preventDefault();
          submit(new FormData(e.currentTarget));
        }}
      >
        <label class="wide">
          Words in their messages
          <input name="q" type="search" required maxLength={1024} autocomplete="off" />
        </label>
        <button>Search</button>
        {!erasing && (
          <label class="check">
            <input name="everywhere" type="checkbox" />
            Also archived messages, and those that they no longer see (slower)
          </label>
        )}
      </form>
      {search.target && <FoundMessages key={search.round} target={search.target} />}
    </>
  );
}
