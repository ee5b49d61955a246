// Tokens for visitors without an account. Every viewer sees a guest's user ID, so the cookie also holds a signature of it.
import { createHmac, randomBytes, timingSafeEqual } from "node:crypto";

const cookieSeconds = 30 * 86_400;

/**
 * Returns a function that issues a token for the guest of a request, who is new unless their cookie is valid.
 * The API key needs the scopes `tokens` and `users`. `record` gets each guest's user ID, and can throw to refuse them.
 */
export function guestTokens(parley, { secret, readOnly = false, record }) {
  if (!(secret?.length >= 32)) throw new Error("The guests' secret needs at least 32 characters. Create one with: openssl rand -hex 32");
  const sign = (user) => createHmac("sha256", secret).update(user).digest();
  const guestOf = (cookies = "") => {
    const [, user, signature] = /(?:^|;\s*)chat_guest=(guest-[\da-f]{32})\.([\da-f]{64})(?:;|$)/.exec(cookies) ?? [];
    return user && timingSafeEqual(sign(user), Buffer.from(signature, "hex")) ? user : undefined;
  };
  return async (request, response) => {
    const user = guestOf(request.headers.cookie) ?? `guest-${randomBytes(16).toString("hex")}`;
    await record?.(user, request);
    await parley.importUsers({ users: [{ user, name: `Guest ${parseInt(user.slice(-4), 16)}` }] });
    const cookie = `chat_guest=${user}.${sign(user).toString("hex")}; Max-Age=${cookieSeconds}; Path=/; HttpOnly; SameSite=Lax`;
    response.setHeader("Set-Cookie", request.headers.origin?.startsWith("http:") ? cookie : `${cookie}; Secure`);
    return parley.createToken({ user, ttl: 3600, ...(readOnly && { read_only: true }) });
  };
}
