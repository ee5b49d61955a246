import { useState } from "react";
import { createRoot } from "react-dom/client";
import { Chat, ParleyProvider } from "@parleychat/react";
import "@parleychat/react/styles.css";
import { Components, Slots } from "./catalog.jsx";
import { addSampleData } from "./sample-data.js";
import { Shop } from "./shop.jsx";
import { TeamChat } from "./team-chat.jsx";
import "./gallery.css";

const url = import.meta.env.VITE_PARLEY_URL;

async function tokenOf(user) {
  const response = await fetch(`/chat-token?user=${user}`, { method: "POST" });
  if (!response.ok) throw new Error(`the token route returned HTTP ${response.status}`);
  return (await response.json()).token;
}

const Messenger = (provider) => (
  <ParleyProvider {...provider}>
    <Chat />
  </ParleyProvider>
);

const pages = { Messenger, "Team chat": TeamChat, Shop, Components, Slots };

function Gallery() {
  const [name, setName] = useState("Messenger");
  const [theme, setTheme] = useState("light");
  const Page = pages[name];
  return (
    <div className="gallery-page" style={{ colorScheme: theme }}>
      <nav aria-label="Gallery">
        <h1>Parley</h1>
        {Object.keys(pages).map((page) => (
          <button key={page} aria-current={page === name} onClick={() => setName(page)}>
            {page}
          </button>
        ))}
        <button aria-pressed={theme === "dark"} onClick={() => setTheme(theme === "dark" ? "light" : "dark")}>
          Dark
        </button>
      </nav>
      <main>
        <Page url={url} token={() => tokenOf("maya")} theme={theme} />
      </main>
    </div>
  );
}

const root = createRoot(document.getElementById("root"));
root.render(
  <p role="status">
    Connecting to {url}. The server needs --origin {location.origin}.
  </p>,
);
addSampleData(url, tokenOf).then(
  () => root.render(<Gallery />),
  (error) => root.render(<p role="alert">Could not add the sample conversations: {error.message}</p>),
);
