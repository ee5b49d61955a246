export const marker: string;
export function strictTest(): void;
export function strictly<T>(check: () => T | Promise<T>): Promise<T>;
