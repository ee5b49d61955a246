// The help desk's backend. It holds the API key, and decides who is in a ticket.

const agents = new Map([
  ["maya", "Maya from Support"],
  ["omar", "Omar from Support"],
]);

/** Returns the signed-in user. Replace this with a lookup of your session. */
const userOf = (query) => query.get("user");

/** Returns a customer's name, because an ID can be a UUID. Replace this with a lookup in your database. */
const nameOf = (user) => (user === "ann" ? "Ann" : user);

/** Creates the agents, and returns a Node.js request handler for the page's calls. */
export async function helpDesk(parley) {
  /** Lists the tickets in which no agent has written last, newest first. */
  async function waiting() {
    const filter = { metadata: ["queue:support"], last_message_not_from: [...agents.keys()] };
    const conversations = [];
    for await (const page of parley.listAllConversationsPages(filter)) conversations.push(...page.conversations);
    return conversations.map(({ id, title }) => ({ id, title }));
  }

  /** Returns a call's result, or undefined if the user may not make it. */
  async function call(action, user, query) {
    if (action === "token") return parley.createToken({ user, ttl: 3600 });
    if (action === "ticket") {
      // The backend owns the ticket, so the customer cannot change its metadata or members.
      const ticket = {
        kind: "group",
        title: `Help for ${nameOf(user)}`,
        users: [{ user, name: agents.get(user) ?? nameOf(user) }],
        external_id: `ticket-${user}`,
        metadata: { queue: "support" },
      };
      return { id: (await parley.createConversationAs(ticket)).id };
    }
    if (!agents.has(user)) return undefined;
    if (action === "waiting") return waiting();
    const ticket = action === "take" && (await waiting()).find(({ id }) => id === query.get("ticket"));
    if (!ticket) return undefined;
    await parley.adminAddMembers(ticket.id, { users: [user], share_history: true });
    return ticket;
  }

  await parley.importUsers({ users: [...agents].map(([user, name]) => ({ user, name })) });
  return async (request, response) => {
    const json = (status, body) => response.writeHead(status, { "Content-Type": "application/json" }).end(JSON.stringify(body));
    const query = new URL(request.url, "http://app").searchParams;
    const user = userOf(query);
    if (!user) return json(401, { error: "Add ?user=ann to the address." });
    try {
      const result = await call(query.get("action"), user, query);
      json(result ? 200 : 403, result ?? { error: "You may not do that." });
    } catch (error) {
      console.error(error);
      json(502, { error: "The chat is unavailable." });
    }
  };
}
