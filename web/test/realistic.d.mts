// The types of realistic.mjs, for the TypeScript tests of clients/js.

/** Starts a TCP proxy with latency in front of a port on loopback. */
export function withLatency(target: number): Promise<{ port: number; url: string; socket: string; close: () => void }>;

/** Replaces sample users by their UUIDs in source text. */
export function withUUIDs(source: string, users: string[]): string;
