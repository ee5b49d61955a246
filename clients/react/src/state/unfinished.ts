import { kept } from "../base/kept.ts";

/** `receive` and `send` are the two sides of linking. `backup` lasts until the user has confirmed a new recovery code. */
export type Task = { kind: "receive" | "restore" | "backup" } | { kind: "send"; code: string };

const kinds: unknown[] = ["receive", "send", "restore", "backup"] satisfies Task["kind"][];

/** Remembers the transfer that the user has started, so that the page can offer to continue it after an interruption. */
export class Unfinished {
  private readonly key: string;

  constructor(
    account: string,
    private readonly changed: () => void,
  ) {
    this.key = `unfinished.${account}`;
  }

  get task(): Task | undefined {
    try {
      const task = JSON.parse(kept.get(this.key) ?? "{}") as Task;
      return kinds.includes(task.kind) ? task : undefined;
    } catch {
      return undefined;
    }
  }

  start(task: Task): void {
    kept.set(this.key, JSON.stringify(task));
    this.changed();
  }

  end(): void {
    kept.remove(this.key);
    this.changed();
  }
}
