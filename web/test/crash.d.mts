import type { Readable } from "node:stream";

export function showCrash(server: { stderr: Readable }): void;
