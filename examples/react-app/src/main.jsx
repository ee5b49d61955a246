import { createRoot } from "react-dom/client";
import { Chat, ParleyProvider } from "@parleychat/react";
import "@parleychat/react/styles.css";

async function token(signal) {
  const response = await fetch(`/chat-token${location.search}`, { method: "POST", signal });
  if (!response.ok) throw new Error(`the token route returned HTTP ${response.status}`);
  return (await response.json()).token;
}

createRoot(document.getElementById("root")).render(
  <ParleyProvider url={import.meta.env.VITE_PARLEY_URL} token={token}>
    <Chat style={{ height: "90vh" }} />
  </ParleyProvider>,
);
