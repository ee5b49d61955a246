import { kept, tabKept } from "../base/kept.ts";

/** How many different texts the tabs of a browser can keep for one input. Further ones share the last slot. */
const slots = [0, 1, 2, 3, 4, 5, 6, 7];

/** What this tab has in an input. */
interface Held {
  text: string;
  /** The texts that have left the input and are not yet in the outbox. */
  readonly leaving: string[];
  slot: number;
  /** What this tab last saw in its slot. Any other content is another tab's. */
  seen: string | null;
}

/**
 * InputTexts keeps the unsent text of each input across reloads and tabs. Each text has a slot in the browser's storage, which all
 * tabs that show it follow. The tab in which it was typed gives it up only if another tab sends or continues it. After any other
 * change, that tab moves its text to a free slot.
 */
export class InputTexts {
  private readonly held = new Map<string, Held>();

  /** `changed` reports a change by another tab. */
  constructor(
    private readonly prefix: () => string,
    private readonly changed: (input: string) => void,
  ) {}

  text(input: string): string {
    return (this.held.get(input) ?? this.stored(input)).text;
  }

  /** Fills an empty input with a stored text. From then on, a new text of another tab does not appear in it. */
  open(input: string): void {
    const held = this.held.get(input);
    if (!held?.text && !held?.leaving.length) this.held.set(input, this.stored(input));
  }

  /** `typed` tells the user's own change from the emptying of an input whose text was sent. */
  set(input: string, text: string, typed = false): void {
    const held = this.hold(input);
    held.text = text;
    const all = [...held.leaving, text].filter(Boolean).join("\n");
    if (kept.get(this.key(input, held.slot)) !== held.seen) {
      held.slot = slots.find((slot) => slot !== held.slot && !kept.get(this.key(input, slot))) ?? slots.length - 1;
    }
    const key = this.key(input, held.slot);
    if (all || typed) kept.set(key, all); // other tabs see an empty text before the removal, and so know that it was not sent
    if (all) tabKept.set(this.key(input), `${held.slot}`);
    else {
      kept.remove(key);
      tabKept.remove(this.key(input));
    }
    held.seen = kept.get(key);
  }

  /** Empties an input, but keeps `text` stored until `send` has ended, in case the page closes before that. */
  async leave(input: string, text: string, send: () => Promise<unknown>): Promise<void> {
    const held = this.hold(input);
    held.leaving.push(text);
    this.set(input, "");
    try {
      await send();
    } finally {
      held.leaving.splice(held.leaving.indexOf(text), 1);
      this.set(input, held.text);
    }
  }

  /** Handles a change that another tab has made in the storage. */
  readonly follow = ({ key, oldValue, newValue }: StorageEvent): void => {
    const prefix = `parley.${this.prefix()}`;
    if (!key?.startsWith(prefix)) return;
    const [input, slot = "0"] = key.slice(prefix.length).split("~") as [string, string?];
    const held = this.held.get(input);
    // Ignore a late event: this tab has since read or written a newer value.
    if (held?.seen && held.slot === Number(slot) && kept.get(this.key(input, held.slot)) === held.seen) return;
    const typedHere = tabKept.get(this.key(input)) === slot;
    if (typedHere && oldValue && newValue?.includes(oldValue.trim()) === false) {
      const own = held ?? { text: oldValue, leaving: [], slot: Number(slot), seen: oldValue };
      this.held.set(input, own);
      this.set(input, own.text);
    } else if (held?.seen && held.slot === Number(slot) && held.leaving.length === 0) {
      held.text = newValue ?? "";
      held.seen = newValue;
      tabKept.remove(this.key(input));
    } else if (typedHere && !held) tabKept.remove(this.key(input));
    this.changed(input);
  };

  private hold(input: string): Held {
    if (!this.held.has(input)) this.open(input);
    return this.held.get(input)!;
  }

  /** Returns the text that this tab had before a reload, or else that of any tab. */
  private stored(input: string): Held {
    const own = Number(tabKept.get(this.key(input)));
    const slot = [own, ...slots].find((n) => kept.get(this.key(input, n))) ?? 0;
    const seen = kept.get(this.key(input, slot));
    return { text: seen ?? "", leaving: [], slot, seen };
  }

  /** The first slot has the key of releases that had only one. */
  private key(input: string, slot = 0): string {
    return this.prefix() + input + (slot ? `~${slot}` : "");
  }
}
