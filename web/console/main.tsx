import { render } from "preact";
import { App } from "./App.tsx";
import "./styles.css";

const dark = matchMedia("(prefers-color-scheme: dark)");
const followTheme = () => {
  document.documentElement.dataset.theme = dark.matches ? "dark" : "light";
};
followTheme();
dark.addEventListener("change", followTheme);

render(<App />, document.getElementById("app")!);
