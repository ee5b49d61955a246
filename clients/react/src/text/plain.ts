import { plainText } from "@parleychat/client/text";
import type { Live } from "../state/live.ts";

const examined = 2000; // characters, of which a preview shows far fewer

let plainMarkdown: ((text: string) => string) | undefined;
let loading: Promise<void> | undefined;

/** Loads the Markdown parser, once. If that fails, previews keep their markers. */
export function loadPlainMarkdown(): Promise<void> {
  loading ??= import("@parleychat/client/markdown").then(
    (module) => {
      plainMarkdown = module.plainMarkdown;
    },
    () => undefined,
  );
  return loading;
}

/** Returns the start of a text without markers. The first Markdown text loads the parser, and previews are then drawn again. */
export function plain(text: string, markdown: boolean | undefined, live: Live): string {
  if (markdown && !plainMarkdown) void loadPlainMarkdown().then(() => plainMarkdown && live.changed("list", "people"));
  const convert = (markdown && plainMarkdown) || plainText;
  return convert(text.slice(0, examined));
}
