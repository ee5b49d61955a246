// A device with the JavaScript SDK of the first release. Arguments: its directory and the subprotocol.
import { createRequire } from "node:module";
import { emit, serve } from "./lines.mjs";

const [sdk, subprotocol] = process.argv.slice(2);
const { Client } = await import(sdk + "/dist/index.js");
const webSocket = createRequire(sdk + "/")("ws");

const shown = (m) => ({
  seq: m.seq,
  system: m.kind === "system",
  deleted: m.deleted,
  text: m.kind === "ciphertext" && !m.deleted ? `ciphertext edited=${!!m.editedAt} reactions=${m.reactions.length}` : m.text,
});

let c;
const commands = {
  async open({ url, token }) {
    c = await Client.open({ url, token: () => token, webSocket, subprotocol });
    for (const name of ["stopped", "trouble"]) c.on(name, (e) => emit({ stopped: `${name}: ${e.error.code}: ${e.error.message}` }));
  },
  send: async (q) => void (await c.send(q.conversation, q.text)),
  read: (q) => c.markRead(q.conversation, q.seq),
  status({ conversation }) {
    const v = c.conversation(conversation);
    const drafts = c.drafts(conversation);
    const failed = {};
    for (const d of drafts) if (d.status === "failed") failed[d.text] = (failed[d.text] ?? "") + d.error.message;
    return { member: !!v, last: v?.last, unread: v?.unread, queued: drafts.filter((d) => d.status === "queued").length, failed };
  },
  async history({ conversation }) {
    const all = [];
    let page;
    do {
      page = await c.history(conversation, { limit: 3, before: page?.from });
      if (page.partial) throw new Error("the history is partial");
      all.unshift(...page.items.map(shown));
    } while (page.before);
    return all;
  },
};

await serve((q) => commands[q.op](q));
process.exit();
