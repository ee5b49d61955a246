import { type StyleProps } from "./Root.tsx";
export interface RoomProps extends StyleProps {
    externalId: string | null | undefined;
    autoFocus?: boolean | undefined;
}
export declare function Room({ externalId, autoFocus, className, style }: RoomProps): import("react").JSX.Element;
