import { useState } from "preact/hooks";
import { query, useApi } from "./api.ts";
import { firstSince } from "./find-date.ts";
import { FoundMessages } from "./FoundMessages.tsx";

const submitted = (name: string, act: (value: string) => unknown) => (e: SubmitEvent) => {
  e.preventDefault();
  act(String(new FormData(e.currentTarget as HTMLFormElement).get(name)));
};

/** Finds a day or some words in one conversation. The words stay out of the address, and so out of the browser's history. */
export function FindInConversation({ id, show }: { id: string; show: (seq: number) => void }) {
  const api = useApi();
  const [search, setSearch] = useState({ q: "", round: 0 });
  const [jump, setJump] = useState({ busy: false, note: "" });

  async function goTo(day: string) {
    if (jump.busy) return;
    setJump({ busy: true, note: "Searching…" });
    try {
      const seq = await firstSince(api, id, Date.parse(`${day}T00:00`)); // local midnight
      setJump({ busy: false, note: seq ? "" : "There are no messages on that day or later." });
      if (seq) show(seq);
    } catch (e) {
      setJump({ busy: false, note: (e as Error).message });
    }
  }

  return (
    <>
      <form class="filters" role="search" onSubmit={submitted("q", (q) => setSearch({ q, round: search.round + 1 }))}>
        <label class="wide">
          Words in this conversation
          <input name="q" type="search" maxLength={1024} autocomplete="off" />
        </label>
        <button>Search</button>
      </form>
      {search.q && (
        <FoundMessages
          key={search.round}
          target={`/search/messages${query({ q: search.q, conversation: id, archive: "true" })}`}
          show={show}
        />
      )}
      <form class="filters" onSubmit={submitted("day", goTo)}>
        <label class="wide">
          Date
          <input name="day" type="date" required max="9999-12-31" />
        </label>
        <button>Go to date</button>
      </form>
      <p class="soft" aria-live="polite">
        {jump.note}
      </p>
    </>
  );
}
