import { now } from "./core/clock.js";

/** How long an address is kept: the server's tickets last for an hour at least. */
const keep = 45 * 60_000;
/** How many tickets are kept. */
const ticketsMax = 1_000;

/** Where files are, as long as the server's tickets for them last. When one ends is told by the
 * server's clock, so here its age counts, by both clocks of the device: one of them may be set, and
 * the other may stand still while it sleeps. */
export class Tickets {
  readonly #known = new Map<string, { readonly url: Promise<string>; readonly since: number; readonly date: number }>();

  /** The address of a file, asked for where it is not known. */
  get(media: string, ask: () => Promise<{ readonly url: string }>): Promise<string> {
    const known = this.#known.get(media);
    const [since, date] = [now(), Date.now()];
    if (known && since - known.since < keep && date - known.date < keep) return known.url;
    const url = ask().then((t) => t.url); // all who want it meanwhile wait for one answer
    url.catch(() => this.#known.delete(media));
    this.#known.delete(media);
    this.#known.set(media, { url, since, date });
    if (this.#known.size > ticketsMax) this.#known.delete(this.#known.keys().next().value!);
    return url;
  }
}
