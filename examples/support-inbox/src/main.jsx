import { useEffect, useState } from "react";
import { createRoot } from "react-dom/client";
import { Chat, ParleyProvider, SupportWidget } from "@parleychat/react";
import "@parleychat/react/styles.css";

const page = new URLSearchParams(location.search);

async function help(action, values = {}) {
  const response = await fetch(`/help?${new URLSearchParams({ user: page.get("user") ?? "", action, ...values })}`, { method: "POST" });
  const body = await response.json();
  if (!response.ok) throw new Error(body.error);
  return body;
}

function Inbox() {
  const [waiting, setWaiting] = useState([]);
  const [open, setOpen] = useState(null);
  const [error, setError] = useState("");
  const failed = (e) => setError(e.message);
  useEffect(() => {
    const load = () =>
      help("waiting").then((tickets) => {
        setWaiting(tickets);
        setError("");
      }, failed);
    const timer = setInterval(load, 2000);
    load();
    return () => clearInterval(timer);
  }, []);
  return (
    <>
      <h2>Waiting for an answer: {waiting.length}</h2>
      <p role="alert">{error}</p>
      {waiting.map(({ id, title }) => (
        <button key={id} onClick={() => help("take", { ticket: id }).then(() => setOpen(id), failed)}>
          Take “{title}”
        </button>
      ))}
      <Chat conversation={open} onConversationChange={setOpen} style={{ height: "75vh" }} />
    </>
  );
}

createRoot(document.getElementById("root")).render(
  <ParleyProvider url={import.meta.env.VITE_PARLEY_URL} token={async () => (await help("token")).token}>
    {page.has("inbox") ? <Inbox /> : <SupportWidget conversation={`external:ticket-${page.get("user")}`} create={() => help("ticket")} />}
  </ParleyProvider>,
);
