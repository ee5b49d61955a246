import { type ReactNode } from "react";
import { type StyleProps } from "./Root.tsx";
export interface RoomProps extends StyleProps {
    externalId: string | null | undefined;
    autoFocus?: boolean | undefined;
    signIn?: ReactNode;
}
export declare function Room({ externalId, autoFocus, signIn, className, style }: RoomProps): import("react").JSX.Element;
