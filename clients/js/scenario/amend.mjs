// What actors do about messages that are there, and what they show of that, of
// invitations and of the server's list.
import { show } from "./actor.mjs";
import { list } from "./shows.mjs";
import { poll } from "./wait.mjs";

/** The newest message of a text that the device holds, or that of a sequence, as "#2". */
async function find(c, id, name) {
  const { items } = await c.messages(id);
  return items.findLast((m) => m.type === "message" && m.event === undefined && ((m.text ?? "") === name || `#${m.seq}` === name));
}

/** A message that the device holds, or will: as long as it is open. */
export async function awaited(c, id, name) {
  const m = await poll(async () => (await c.conversation(id)) && find(c, id, name));
  if (m === undefined) throw new Error(`it holds no message ${JSON.stringify(name)}`);
  return m;
}

/** Changes a message. */
export async function amend(c, id, step) {
  const { seq } = await awaited(c, id, step.message);
  switch (step.do) {
    case "edit":
      return step.card ? c.edit(id, seq, step.text, { card: step.card }) : c.edit(id, seq, step.text);
    case "delete":
      return c.deleteForEveryone(id, [seq]);
    case "hide":
      return c.deleteForMe(id, [seq]);
    case "react":
      return c.react(id, seq, step.emoji);
    case "pinMessage":
      return c.pinMessage(id, seq, step.pinned);
    case "vote":
      return c.vote(id, seq, step.options);
    case "closePoll":
      return c.closePoll(id, seq);
    case "followThread":
      return c.followThread(id, seq, step.following);
    case "markThreadRead":
      return c.markThreadRead(id, seq);
  }
  throw new Error(`unknown action ${step.do}`);
}

/** What a step sends besides a text. */
export async function extras(c, id, { answers, forwarded, mentions, card, mentionsEveryone, thread, threadOnly }) {
  const reply = answers === undefined ? {} : { replyTo: (await awaited(c, id, answers)).seq };
  const place = thread === undefined ? {} : { thread: (await awaited(c, id, thread)).seq, threadOnly };
  return { forwarded, mentions, card, mentionsEveryone, ...reply, ...place };
}

const policies = ["adminsSend", "membersAdd", "membersEdit", "openHistory"];
export const showPolicy = (policy) => policies.filter((name) => policy[name]);

export async function describe(c, id, { description, picture, policy }) {
  if (description !== undefined || picture !== undefined) await c.describe(id, { description, picture });
  if (policy === undefined) return;
  const unknown = policy.find((name) => !policies.includes(name));
  if (unknown !== undefined) throw new Error(`unknown policy ${unknown}`);
  await c.govern(id, Object.fromEntries(policies.map((name) => [name, policy.includes(name)])));
}

/** What there is to a message besides its text. */
export function showMore(m) {
  if (m.deleted) return "(deleted)" + showReplies(m);
  const reactions = m.reactions.map((r) => `${r.emoji} ${r.count}`).sort(byBytes);
  return [
    m.replyTo === undefined ? "" : ` (answers ${m.replyTo})`,
    m.forwarded ? " (forwarded)" : "",
    m.mentions.length === 0 ? "" : ` (mentions ${m.mentions.join(" ")})`,
    m.mentionsEveryone ? " (mentions everyone)" : "",
    m.card === undefined || m.poll ? "" : ` (card ${Object.entries(m.card).map((field) => field.join("=")).sort().join(" ")})`,
    m.editedAt === undefined ? "" : " (edited)",
    m.thread ? ` (${m.threadOnly ? "only in" : "in"} thread ${m.thread})` : "",
    m.pinned ? " (pinned)" : "",
    showReplies(m),
    reactions.length === 0 ? "" : ` [${reactions.join(", ")}]`,
  ].join("");
}

function showReplies({ replies }) {
  return replies ? ` (${replies.count} replies by ${replies.authors.join(" ")}${replies.following ? ", following" : ""})` : "";
}

export function showPoll({ options, voters, closed }) {
  const totals = options.map(({ text, count, users, mine }) => [text, count, ...[...users].sort(), ...(mine ? ["mine"] : [])].join(" "));
  return `<${closed ? "closed poll" : "poll"} of ${voters}: ${totals.join(", ")}>`;
}

const byBytes = (a, b) => Buffer.compare(Buffer.from(a), Buffer.from(b));

/** What an actor shows of a message that a step names. */
export async function showsMessage(c, id, step) {
  const m = await find(c, id, step.message);
  if (m === undefined) throw new Error(`it holds no message ${JSON.stringify(step.message)}`);
  if (step.expect === "message") return show(m);
  if (step.expect === "edits") return list((await c.edits(id, m.seq)).map((e) => e.text ?? ""));
  return list(m.reactions.map((r) => [r.emoji, ...[...r.users].sort(), ...(r.mine ? ["mine"] : [])].join(" ")).sort(byBytes));
}

export async function showsInvites(c, id) {
  return list((await c.invitations(id)).map((i) => `${i.by} ${i.left ?? 0}`).sort());
}

export async function showsInvited(c, code) {
  const { kind, title, size } = await c.lookAtInvitation(code);
  return `${kind} ${title} ${size}`;
}

/** All pages of the list, as "garden: ann: hello". */
export async function showsList(c, archived = false) {
  const line = (before) => (v) => `${before}${v.title || v.peer?.user}: ${v.preview === undefined ? "nothing" : show(v.preview)}`;
  const lines = [];
  for (let after; ; ) {
    const page = await c.list({ archived, after });
    lines.push(...page.pinned.map(line("pinned ")), ...page.conversations.map(line("")));
    if (page.next === undefined) return list(lines);
    after = page.next;
  }
}

export async function showsBadge(c) {
  const { unread, conversations, mentions } = await c.badge();
  return `${unread} unread, ${conversations} conversations, ${mentions} mentions`;
}
