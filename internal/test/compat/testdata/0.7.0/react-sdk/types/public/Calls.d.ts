import { type StyleProps } from "./Root.tsx";
export declare function Calls(style: StyleProps): import("react").JSX.Element;
