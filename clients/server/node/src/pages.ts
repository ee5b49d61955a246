import { fieldsOf } from "./values.js";

/** Yields pages until `next` returns no change of the query. An empty page does not end them. */
export async function* iterate<Query extends object, Page>(
  query: Query,
  get: (at: Query) => Promise<Page>,
  next: (page: Page) => Partial<Query> | undefined,
): AsyncGenerator<Page, void> {
  for (let change: Partial<Query> | undefined = {}; change;) {
    const page: Page = await get({ ...fieldsOf("query", query), ...change });
    change = next(page);
    yield page;
  }
}

export const fromStart = <Query extends { after?: number }>(query: Query) => ({ ...fieldsOf("query", query), after: query?.after ?? 0 });

export const byCursor = ({ cursor }: { cursor?: string }) => (cursor ? { cursor } : undefined);

export const byRange = ({ to, last }: { to: number; last: number }) => (to < last ? { after: to } : undefined);

export const afterLast = (items: { seq: number }[]) => (items.length > 0 ? { after: items.at(-1)!.seq } : undefined);
