// Prints the results that sdks.test.mjs checks. The programs beside it take the same steps.
import { readFileSync } from "node:fs";
import { Parley, ParleyError, signToken, verifyWebhook } from "@parleychat/server";

const input = JSON.parse(readFileSync("input.json", "utf8"));
const via = (fault) => new Parley({ url: `${input.proxy}/${fault}`, key: input.key });
const nameOf = (e) => (e instanceof ParleyError ? e.code + (e.outcomes ? ` with ${e.outcomes.length} outcomes` : "") : e.message);
const failure = (call) => call.then(() => "none", nameOf);
const shown = (message) => message.text ?? message.kind;
const out = { webhooks: [], history: [], users: [], feed: [], exported: 0, errors: {} };

for (const { secrets, body, headers } of input.webhooks) {
  out.webhooks.push(await verifyWebhook(secrets, body, headers).then((events) => events.map((e) => e.type).join(" "), nameOf));
}
out.tokens = await Promise.all(input.keys.map((key) => signToken(key, "ann")));

const [parley, lossy, stepwise, chat] = [via("none"), via("lose"), via("steps"), "external:a/b ü?%s"];
await lossy.createConversationAs({ kind: "group", title: "Order", external_id: "a/b ü?%s", users: [{ user: "ann" }, { user: "bob" }] });
await lossy.postMessage(chat, { from: "bob", text: "once" });
await lossy.postMessage(chat, { from: "shop", notice: true, text: "once too" });
const file = { name: "a.txt", type: "text/plain", content: Buffer.from("text") };
await lossy.sendFile(chat, file, { from: "ann" });
await via("busy").postMessage(chat, { from: "ann", text: "waited" }, { idempotencyKey: "mine" });
await parley.postMessage(chat, { from: "ann", text: "waited" }, { idempotencyKey: "mine" });
await parley.streamReply(chat, ["Grü", "ße ", "👍"], { from: "ann" });
function* failing() {
  yield "half";
  throw new Error("the model failed");
}
out.errors.source = await failure(parley.streamReply(chat, failing(), { from: "ann" }));

for await (const page of parley.inspectMessagesPages(chat, { limit: 2 })) out.history.push(...page.messages.map(shown));
for await (const page of stepwise.listUsersPages({ limit: 2 })) out.users.push(...page.users.map((user) => user.user));
out.users.sort();
for await (const page of stepwise.events({ types: ["message.created", "message.edited"], limit: 2, wait: 1 })) {
  out.feed.push(...(page.gap ? ["gap"] : page.events.map((event) => shown(event.data))));
  if (out.feed.includes("half")) break;
}
for await (const line of stepwise.exportUser("ann")) out.exported += line.message ? 1 : 0;

const old = (from) => ({ from, at: "2024-05-01T12:00:00Z", text: "old" });
out.errors.unknown = await failure(parley.inspectConversation("external:none"));
out.errors.card = await failure(parley.postMessage(chat, { from: "ann", text: "x", card: { type: "plain" } }));
out.errors.content = await failure(parley.sendFile(chat, { ...file, type: "image/png" }, { from: "ann" }));
out.errors.path = await failure(parley.adminRemoveMember(chat, ".."));
out.errors.html = await failure(via("html").suspendUser("ann"));
out.errors.export = await failure(via("broken").exportUserStep("ann"));
out.errors.sendAs = await failure(parley.sendAs({ from: "shop", conversation: chat, text: "x" }));
out.errors.importAfter = await failure(lossy.importMessages(chat, { after: 0, messages: [old("ann")] }));
out.errors.import = await failure(parley.importMessages(chat, { partial: true, messages: [old("ann"), old("nobody")] }));
out.errors.update = await failure(lossy.updateConversation(chat, { title: "New" }));
out.erased = (await stepwise.eraseUser("bob", { messages: true })).deleted;
await parley.setControls(chat, { frozen: true });
out.errors.frozen = await failure(parley.postMessage(chat, { from: "ann", text: "x" }));
await parley.setControls(chat, { frozen: false });
await parley.postMessage(chat, { from: "ann", text: "x" });

const card = { type: "poll", question: "Lunch?", options: ["Pizza", "Soup"] };
const { seq } = await parley.postMessage(chat, { from: "ann", text: "Lunch?", card });
await parley.adminPinMessage(chat, seq);
await parley.voteAs(chat, seq, "ann", { options: [0] });
await lossy.adminClosePoll(chat, seq);
await parley.postMessage(chat, { from: "ann", text: "When?", thread: seq, thread_only: true });
const pins = (await parley.adminListPins(chat)).messages;
const voters = (await parley.adminListVoters(chat, seq, { option: 0 })).users;
out.features = { pins: pins.length, voters, closed: pins[0].poll.closed, replies: [] };
for await (const page of parley.adminGetThreadPages(chat, seq)) out.features.replies.push(...page.replies.map(shown));
out.errors.preview = await parley.adminPreviewLink({ url: "https://news.example/" }).catch((error) => error.message);
console.log(JSON.stringify(out));
