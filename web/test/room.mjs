// What the tests, the screenshots and the benchmark of rooms share.
import { backendOf } from "./console.mjs";

const names = ["Daniel", "Priya Nair", "Tomás", "Aiko", "Lena Vogel", "Omar", "Sofia R.", "Kwame", "Ingrid", "Noah", "Mei Lin"];
export const remarks = [
  "What a save!",
  "Hello from Lisbon 👋",
  "That was never offside",
  "Who is number 14? She has been everywhere since half-time, and she still has the legs to track back",
  "🔥🔥🔥",
  "Ten minutes to go",
  "I can’t watch",
  "Corner!",
  "Best final in years",
  "Is there extra time if it stays like this?",
  "Yes, and then penalties",
  "Come on Harbour!",
  "GOAL",
];

/** Creates a room that maya owns, with some fans. `say` sends texts in the names of changing fans, or of one user. */
export async function createRoom(server, externalId, fans = names.length) {
  const admin = await backendOf(server);
  await admin("POST /users", { users: [{ user: "maya", name: "Maya Chen" }] });
  const controls = { public: true, permissions: { send: "member", delete: "member" } };
  const { id } = await admin("POST /conversations", { as: "maya", kind: "channel", title: "Cup final", external_id: externalId, controls });
  const all = Array.from({ length: fans }, (_, i) => ({ user: `fan${i}`, name: names[i] ?? `${names[i % names.length]} ${i}` }));
  while (all.length > 0) {
    const users = all.splice(0, 100);
    await admin("POST /users", { users });
    await admin(`POST /conversations/${id}/members`, { users: users.map(({ user }) => user) });
  }
  let count = 0;
  const say = async (texts, from) => {
    for (const text of texts) await admin(`POST /conversations/${id}/send`, { from: from ?? `fan${count++ % fans}`, text });
  };
  const code = Buffer.from(id.replaceAll("-", "").padEnd(64, "0"), "hex").toString("base64url");
  return { id, admin, say, link: `${server.url}/#join-${code}` };
}
