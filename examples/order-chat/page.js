// The chat of one order. Names and messages are untrusted, so they are inserted only as text.
import { Client } from "/parley.js";

const element = (id) => document.getElementById(id);
const showError = (error) => {
  element("error").textContent = error.message;
};

async function fetchJSON(url, options) {
  const response = await fetch(url, options);
  const body = await response.json();
  if (!response.ok) throw new Error(body.error ?? body.title);
  return body;
}

/** Calls the shop's backend, passing on the user and order in the page's URL. */
const backend = (path) => fetchJSON(path + location.search, { method: "POST" });
const token = async () => (await backend("/token")).token;

async function start() {
  const { parley, externalId } = await backend("/chat");
  const client = await Client.open({ url: `${parley.replace(/^http/, "ws")}/ws`, token });
  const conversation = await client.findConversation(externalId);
  if (!conversation) throw new Error("You are not in this order's chat.");
  const { id, title, metadata } = conversation;
  element("title").textContent = `${title}: ${metadata.item}`;

  // A cross-origin REST call, which --origin allows. It accepts the SDK's spelling of the ID.
  async function showMembers() {
    const { members } = await fetchJSON(`${parley}/v1/conversations/${id}/members`, {
      headers: { Authorization: `Bearer ${await token()}` },
    });
    element("members").textContent = `In this chat: ${members
      .map((m) => m.name)
      .sort()
      .join(", ")}`;
  }

  async function showMessages() {
    const { items } = await client.history(id);
    const messages = items.filter((m) => m.type === "message" && m.text !== undefined && !m.deleted);
    const profiles = await client.profiles([...new Set(messages.map((m) => m.from).filter(Boolean))]).catch(() => []);
    const nameOf = (user) => profiles.find((p) => p.user === user)?.name || user || "Deleted user";
    const lines = [...messages.map((m) => `${nameOf(m.from)}: ${m.text}`), ...client.drafts(id).map((d) => `${d.text} (${d.status})`)];
    element("messages").replaceChildren(...lines.map((textContent) => Object.assign(document.createElement("li"), { textContent })));
  }

  // One update at a time, so that an older one cannot overwrite a newer one.
  let updates = Promise.resolve();
  const update = (show) => {
    updates = updates.then(show).catch(showError);
  };
  for (const name of ["messages", "amended", "draft"]) client.on(name, (e) => e.id === id && update(showMessages));
  client.on("messages", (e) => e.id === id && e.items.some((m) => m.event) && update(showMembers));
  client.on("stopped", (e) => showError(e.error));
  update(showMessages);
  update(showMembers);

  element("form").hidden = false;
  element("form").onsubmit = (e) => {
    e.preventDefault();
    client.send(id, element("text").value).then(() => e.target.reset(), showError);
  };
  element("courier").hidden = client.user !== "shop";
  element("courier").onclick = () => backend("/courier").catch(showError);
}

start().catch(showError);
