// What the page keeps in the browser's storage besides what the client keeps: who
// is logged in, the theme, texts begun. Storage may be forbidden or full; then the
// page goes on without.

function guarded<T>(act: () => T, otherwise: T): T {
  try {
    return act();
  } catch {
    return otherwise;
  }
}

/** `storage` is a function, because even reading `localStorage` can throw. */
const keptIn = (storage: () => Storage) => ({
  get: (key: string): string | null => guarded(() => storage().getItem(`parley.${key}`), null),
  set: (key: string, value: string): void => guarded(() => storage().setItem(`parley.${key}`, value), undefined),
  remove: (key: string): void => guarded(() => storage().removeItem(`parley.${key}`), undefined),
  keys: (): string[] => guarded(() => Object.keys(storage()).filter((k) => k.startsWith("parley.")).map((k) => k.slice(7)), []),
});

export const kept = keptIn(() => localStorage);

/** Of this tab alone; survives a reload. */
export const tabKept = keptIn(() => sessionStorage);
