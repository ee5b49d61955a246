/** Copies plain data, dates, bytes, sets and maps. An object that occurs twice, or within itself, is copied once. */
export function structuredClone<T>(root: T): T {
  const copies = new Map<unknown, unknown>();
  const copy = (value: unknown): unknown => {
    if (typeof value !== "object" || value === null) return value;
    if (copies.has(value)) return copies.get(value);
    const keep = <C>(made: C): C => (copies.set(value, made), made);
    if (value instanceof Date) return keep(new Date(value.getTime()));
    if (value instanceof ArrayBuffer) return keep(value.slice(0));
    if (value instanceof Uint8Array) return keep(new Uint8Array(value));
    if (value instanceof Set) {
      const set = keep(new Set());
      value.forEach((item) => set.add(copy(item)));
      return set;
    }
    if (value instanceof Map) {
      const map = keep(new Map());
      value.forEach((item, key) => map.set(copy(key), copy(item)));
      return map;
    }
    const made = keep(Array.isArray(value) ? [] : {});
    // Assignment would treat a key "__proto__" in metadata as the prototype.
    for (const [key, item] of Object.entries(value))
      Object.defineProperty(made, key, { value: copy(item), enumerable: true, writable: true, configurable: true });
    return made;
  };
  return copy(root) as T;
}
