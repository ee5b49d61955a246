// The test page. `show` changes the app's props.
import { createRoot, hydrateRoot } from "react-dom/client";
import { Client } from "@parleychat/client";
import { encryption } from "@parleychat/client/encryption";
import "@parleychat/react/styles.css";
import { App } from "./scenes.jsx";

const element = document.getElementById("root");
let props = {};
let root;

globalThis.sdk = { Client, encryption };
globalThis.show = (change) => {
  props = { ...props, ...change };
  if (!root && element.hasChildNodes()) root = hydrateRoot(element, <App {...props} />);
  else (root ??= createRoot(element)).render(<App {...props} />);
};
