/** Yields pages until `next` returns no change of the query. An empty page does not end them. */
export async function* iterate<Query, Page>(
  query: Query,
  get: (at: Query) => Promise<Page>,
  next: (page: Page) => Partial<Query> | undefined,
): AsyncGenerator<Page, void> {
  for (let change: Partial<Query> | undefined = {}; change;) {
    const page: Page = await get({ ...query, ...change });
    change = next(page);
    yield page;
  }
}

export const byCursor = ({ cursor }: { cursor?: string }) => (cursor ? { cursor } : undefined);

export const byRange = ({ to, last }: { to: number; last: number }) => (to < last ? { after: to } : undefined);

export const afterLast = (items: { seq: number }[]) => (items.length > 0 ? { after: items.at(-1)!.seq } : undefined);
