import { link } from "./route.ts";

/** Links to the next page of a list, and back to the first. The cursor is in the URL, so Back works too. */
export function Pager({ screen, params, next }: { screen: string; params: URLSearchParams; next?: string | number }) {
  const at = (cursor?: string | number) => link(screen, { ...Object.fromEntries(params), cursor });
  return (
    <div class="buttons">
      {params.has("cursor") && (
        <a class="button" href={at()}>
          First page
        </a>
      )}
      {next !== undefined && (
        <a class="button" href={at(next)}>
          Next page
        </a>
      )}
    </div>
  );
}
