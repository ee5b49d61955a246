import "@parleychat/react/src/styles/index.css";
import "./styles/page.css";
import "./styles/login.css";

import { render } from "preact";
import { App } from "./App.tsx";
import { skipOpenDemoUser } from "./demo-tabs.ts";
import { followLanguage } from "./language.ts";
import { loadOidc } from "./oidc/load.ts";
import { followTheme } from "./theme.ts";

followTheme();
void Promise.all([skipOpenDemoUser(), followLanguage(), loadOidc()]).then(() => render(<App />, document.getElementById("app")!));
