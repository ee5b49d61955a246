// Prints the HTML of the app with the props in the first argument, as a server renders it.
import { renderToString } from "react-dom/server";
import { App } from "./scenes.jsx";

console.log(renderToString(<App {...JSON.parse(process.argv[2])} />));
