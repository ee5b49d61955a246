import { joined, type Block } from "./tree.js";

/** An item of a task list. */
export interface Task {
  readonly done: boolean;
  /** The item without its `[ ]` or `[x]`. */
  readonly blocks: readonly Block[];
}

/** Returns the task that a list's item is, if it starts with `[ ]` or `[x]`. The tree keeps these, for apps that show no boxes. */
export function taskOf(item: readonly Block[]): Task | undefined {
  const [first, ...blocks] = item;
  if (first?.type !== "paragraph") return undefined;
  const [start, ...rest] = first.children;
  if (typeof start !== "string" || !/^\[[ xX]\] /.test(start)) return undefined;
  return { done: start[1] !== " ", blocks: [{ type: "paragraph", children: joined([start.slice(4), ...rest]) }, ...blocks] };
}
