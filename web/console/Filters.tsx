import type { ComponentChildren } from "preact";
import { go, link } from "./route.ts";

/** A form whose fields become the parameters of a screen. */
export function Filters({ screen, children }: { screen: string; children: ComponentChildren }) {
  return (
    <form
      class="filters"
      role="search"
      onSubmit={(e) => {
        e.preventDefault();
        const values = [...new FormData(e.currentTarget, e.submitter)].map(([name, value]) => [name, String(value)]);
        go(link(screen, Object.fromEntries(values)));
      }}
    >
      {children}
    </form>
  );
}
