// The token endpoint. It belongs in your backend, because the API key must not reach the browser.

/** Returns the signed-in user. Replace this with a lookup of your session. */
const userOf = (request) => new URL(request.url, "http://app").searchParams.get("user");

/** Returns a Node.js request handler that responds with a Parley token for the signed-in user. See guests.js for `guestToken`. */
export const chatToken = (parley, guestToken) => async (request, response) => {
  const json = (status, body) => response.writeHead(status, { "Content-Type": "application/json" }).end(JSON.stringify(body));
  const user = userOf(request);
  if (!user && !guestToken) return json(401, { error: "Add ?user=ann to the address." });
  try {
    json(200, user ? await parley.createToken({ user, ttl: 3600 }) : await guestToken(request, response));
  } catch (error) {
    console.error(error);
    json(502, { error: "The chat is unavailable." });
  }
};
