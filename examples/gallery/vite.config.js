import { Parley } from "@parleychat/server";
import react from "@vitejs/plugin-react";
import { chatToken } from "../react-app/token.js";

const { PARLEY_URL = "http://127.0.0.1:8080", PARLEY_KEY } = process.env;
process.env.VITE_PARLEY_URL = `${PARLEY_URL.replace(/^http/, "ws")}/ws`;

// Vite's server stands in for your backend.
const parley = () => new Parley({ url: PARLEY_URL, key: PARLEY_KEY });
const backend = (server) => void server.middlewares.use("/chat-token", chatToken(parley()));

export default {
  plugins: [react(), { name: "backend", configureServer: backend, configurePreviewServer: backend }],
};
