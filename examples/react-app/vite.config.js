import { Parley } from "@parleychat/server";
import react from "@vitejs/plugin-react";
import { guestTokens } from "./guests.js";
import { chatToken } from "./token.js";

const { PARLEY_URL = "http://127.0.0.1:8080", PARLEY_KEY, GUEST_SECRET } = process.env;
process.env.VITE_PARLEY_URL = `${PARLEY_URL.replace(/^http/, "ws")}/ws`;

// Vite's server stands in for your backend.
const parley = () => new Parley({ url: PARLEY_URL, key: PARLEY_KEY });
const guests = () => GUEST_SECRET && guestTokens(parley(), { secret: GUEST_SECRET, record: (user) => console.log(user) });
const backend = (server) => void server.middlewares.use("/chat-token", chatToken(parley(), guests()));

export default {
  plugins: [react(), { name: "backend", configureServer: backend, configurePreviewServer: backend }],
};
