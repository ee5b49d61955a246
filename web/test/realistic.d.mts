// The types of realistic.mjs, for the TypeScript tests of clients/js.

/** The conditions of a link. */
export interface Link {
  /** Added to a round trip, in milliseconds. */
  latency: number;
  /** In bytes per second, each way. */
  rate: number;
  /** All connections are cut after so many bytes. */
  dropEvery: number;
  stalled: boolean;
}

export interface LinkProxy {
  readonly port: number;
  readonly url: string;
  readonly socket: string;
  readonly link: Link;
  readonly up: { readonly bytes: number };
  readonly down: { readonly bytes: number };
  /** Cuts all connections. */
  readonly drop: () => void;
  readonly close: () => void;
}

/** Starts a TCP proxy with latency in front of a port on loopback. */
export function withLatency(target: number, conditions?: Partial<Link>): Promise<LinkProxy>;

/** Replaces sample users by their UUIDs in source text. */
export function withUUIDs(source: string, users: string[]): string;
