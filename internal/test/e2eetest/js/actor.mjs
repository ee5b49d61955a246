// The commands of a JavaScript device, in Node.js and in a page. actor_linux_test.go has the same for Go.
import { Client } from "../../../../clients/js/src/index.ts";
import { encryption } from "../../../../clients/js/src/encryption.ts";

const shown = (m) => ({
  conversation: m.conversation,
  kind: m.kind,
  own: m.own,
  waiting: m.waiting,
  replyTo: m.replyTo,
  forwarded: m.forwarded,
  mentions: m.mentions,
  files: m.media?.length,
  ownReaction: m.reactions.find((r) => r.mine)?.emoji,
  seq: m.seq,
  from: m.from,
  system: m.kind === "system",
  deleted: m.deleted,
  unreadable: m.unreadable,
  text: m.text ?? new TextDecoder().decode(m.data),
  metadata: m.metadata && JSON.stringify(m.metadata),
  reactions: Object.fromEntries(m.reactions.flatMap((r) => r.users.map((user) => [user, r.emoji]))),
});
const messagesOf = (items) => items.filter((item) => item.type === "message");

/** Returns a function that runs a command. `store` makes a key store, and `emit` gets the lines that answer no command. */
export function actor({ wasm, store, webSocket, emit }) {
  let c, reconnects;
  const commands = {
    async open({ url, token }) {
      c = await Client.open({ url, token: () => token, webSocket, encryption: encryption({ wasm, store: store?.() }) });
      reconnects = setInterval(() => c.reconnect(), 300); // its own backoff reaches 30 seconds
      c.on("messages", (e) => emit({ received: messagesOf(e.items).map(shown) }));
      c.on("amended", (e) => emit({ amended: messagesOf(e.items).map(shown) }));
      c.on("stopped", (e) => emit({ stopped: `${e.error.code}: ${e.error.message}` }));
      c.on("trouble", (e) => console.error("trouble:", e.error.code, e.error.message));
    },
    ping() {},
    async shut() {
      clearInterval(reconnects);
      await c.close();
    },
    async identify() {
      const devices = await c.devices();
      if ((await c.encryption.account()).state === "none") throw new Error("the device has no account yet");
      return devices.find((d) => d.current).id;
    },
    create: async ({ peer, users, encrypted }) =>
      (await (peer ? c.createDirect(peer, { encrypted }) : c.createGroup("group", users, { encrypted }))).id,
    async send({ conversation, text, metadata, file, seq, forwarded, users }) {
      const extras = { metadata: metadata && JSON.parse(metadata), replyTo: seq, forwarded, mentions: users };
      const bytes = (s) => new TextEncoder().encode(s);
      if (file) extras.media = [await c.upload(conversation, new File([file], text, { type: "application/pdf" }))];
      await c.send(conversation, file ? { kind: "document", data: bytes(text) } : text, extras);
    },
    edit: (q) => c.edit(q.conversation, q.seq, q.text),
    react: (q) => c.react(q.conversation, q.seq, q.text),
    delete: (q) => c.deleteForEveryone(q.conversation, [q.seq]),
    read: (q) => c.markRead(q.conversation, q.seq),
    leave: (q) => c.leave(q.conversation),
    join: async (q) => void (await c.join(q.text)),
    async status({ conversation }) {
      const v = c.conversation(conversation);
      const drafts = c.drafts(conversation);
      const s = v?.encrypted ? await c.encryption.status(conversation) : {};
      return {
        member: !!v && !v.left,
        last: v?.last,
        unread: v?.unread,
        read: v?.read,
        encrypted: v?.encrypted,
        unverified: s.unverified?.map((d) => d.device),
        strangers: s.unverified?.filter((d) => !d.user).length,
        epoch: s.epoch,
        authenticator: s.authenticator,
        notices: s.notices?.map((n) => n.user),
        queued: drafts.filter((d) => d.status === "queued").length,
        failed: Object.fromEntries(
          drafts.filter((d) => d.status === "failed").map((d) => [shown({ ...d, reactions: [] }).text, d.error.code]),
        ),
      };
    },
    async history({ conversation }) {
      const page = await c.history(conversation, { limit: 500 });
      if (page.partial) throw new Error("the history is partial");
      return Promise.all(
        messagesOf(page.items).map(async (m) => {
          const message = shown(m);
          try {
            if (m.media.length > 0) message.file = await (await fetch(await c.url(conversation, m.media[0], message.text))).text();
          } catch (e) {
            message.fileError = String(e);
          }
          return message;
        }),
      );
    },
    held: async (q) => messagesOf((await c.messages(q.conversation)).items).map(shown),
    edits: async (q) => (await c.edits(q.conversation, q.seq)).map((e) => e.text),
    previews: async () => (await c.list()).conversations.flatMap((v) => v.preview ?? []).map(shown),
    async receipts({ conversation }) {
      const members = (await c.members(conversation)).filter((m) => m.user !== c.user && m.role !== "none");
      const own = messagesOf((await c.messages(conversation)).items).filter((m) => m.own && m.kind !== "system" && !m.unreadable);
      return Promise.all(
        own.map(async (m) => {
          const lacking = [...(await c.encryption.lacking(conversation, m.seq)), ...(await c.encryption.excluded(conversation, m.seq))];
          const readBy = members.filter(({ user, read }) => read >= m.seq && !lacking.includes(user)).map(({ user }) => user);
          return { text: shown(m).text, read: c.conversation(conversation).tick(m.seq) === "read", readBy };
        }),
      );
    },
    async safety(q) {
      const s = await c.encryption.safetyNumber(q.conversation, q.text);
      return { number: s?.number.replaceAll(" ", ""), verified: s?.verified };
    },
    verify: (q) => c.encryption.verify(q.conversation, q.text),
    account: () => c.encryption.account(),
    resetIdentity: () => c.encryption.resetIdentity(),
    linkCode: () => c.encryption.linkCode(),
    link: (q) => c.encryption.link(q.text),
    awaitLink: () => c.encryption.awaitLink(),
    enableBackup: () => c.encryption.enableBackup(),
    backUp: () => c.encryption.backUp(),
    restore: (q) => c.encryption.restore(q.text),
    revokeDevice: (q) => c.encryption.revokeDevice(q.device),
    logOut: () => c.logOut(),
    resendRequests: (q) => c.encryption.resendRequests(q.conversation),
    approveResend: (q) => c.encryption.approveResend(q.conversation, q.text),
  };
  return async (q) => commands[q.op](q);
}
