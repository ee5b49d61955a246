export { Calls } from "./public/Calls.tsx";
