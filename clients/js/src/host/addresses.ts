// URLs and paths without the URL class, which embedded engines lack and React Native resolves wrongly.
import { ParleyError } from "../index.js";
import { prefixOf, type Probe } from "../prefix.js";
import { wellFormed } from "../wire/bytes.js";

/** The server's address. */
export class ServerAddress {
  readonly #socket: string;
  readonly #scheme: string;
  readonly #authority: string;
  readonly #directory: string;
  readonly #query: readonly string[];

  constructor(url: string) {
    const [, secure, authority, path = "/", query = ""] =
      /^(?:ws|http)(s?):\/\/([^\s/?#\\]+)(\/[^\s?#]*)?(?:\?([^\s#]*))?$/i.exec(url) ?? [];
    if (!authority) throw new ParleyError("bad_request", `the url option must be like wss://host/ws, not ${JSON.stringify(url)}`);
    this.#socket = `${secure ? "wss" : "ws"}://${authority}${path}`;
    this.#scheme = secure ? "https:" : "http:";
    this.#authority = authority;
    this.#directory = path.replace(/[^/]*$/, "");
    this.#query = query.split("&").filter(Boolean);
  }

  /** Returns the WebSocket's URL with these parameters in place of any of the same names. */
  socketUrl(query: readonly (readonly [string, string])[]): string {
    const kept = this.#query.filter((pair) => !query.some(([name]) => name === pair.split("=")[0]));
    return `${this.#socket}?${[...kept, ...query.map(([name, value]) => `${name}=${encodeURIComponent(wellFormed(value))}`)].join("&")}`;
  }

  /** Like `resolve`, but it puts the server's routes below the path prefix at which they answer. */
  async locate(url: string, probe: Probe): Promise<string> {
    if (!url.startsWith("/v1/")) return this.resolve(url);
    return `${this.#scheme}//${this.#authority}${await prefixOf(this.#socket, probe)}${url}`;
  }

  /** Makes an address from the server absolute. A native HTTP library might follow another scheme to a local file. */
  resolve(url: string): string {
    if (/^https?:\/\//i.test(url)) return url;
    if (/^[^/?#]*:/.test(url)) throw new ParleyError("protocol", "the server gave a file address that is not HTTP");
    if (url.startsWith("//")) return this.#scheme + url;
    return `${this.#scheme}//${this.#authority}${url.startsWith("/") ? "" : this.#directory}${url}`;
  }
}

/** Returns the path for an absolute path or a `file:` URL. `what` names it in the error. */
export function pathOf(given: unknown, what: string): string {
  let path = typeof given === "string" ? given : "";
  const [, encoded] = /^file:(?:\/\/(?:localhost)?)?(\/[^?#]*)/i.exec(path) ?? [];
  try {
    if (encoded) path = decodeURIComponent(encoded).replace(/^\/([a-z]:\/)/i, "$1");
  } catch {
    path = "";
  }
  if (/^(\/|[a-z]:[\\/])/i.test(path) && !path.includes("\0")) return path;
  throw new ParleyError("bad_request", `${what} must be an absolute path or a file: URL, not ${JSON.stringify(given)}`);
}

export const fileUrlOf = (path: string): string =>
  "file://" + path.replace(/^[a-z]:.*/i, (windows) => "/" + windows.replace(/\\/g, "/")).replace(/[^/:]+/g, encodeURIComponent);
