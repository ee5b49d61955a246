import { type CSSProperties, type ReactNode } from "react";
export interface StyleProps {
    className?: string | undefined;
    style?: CSSProperties | undefined;
}
export declare function Root({ kind, className, style, children }: StyleProps & {
    kind: string;
    children: ReactNode;
}): import("react").JSX.Element;
export declare function WhenOpen({ children }: {
    children: ReactNode;
}): import("react").JSX.Element;
export declare const Notice: ({ children }: {
    children: ReactNode;
}) => import("react").JSX.Element;
export declare const Waiting: () => import("react").JSX.Element;
