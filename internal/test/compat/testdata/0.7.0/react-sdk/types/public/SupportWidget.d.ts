import type { Client } from "@parleychat/client";
import { type StyleProps } from "./Root.tsx";
export interface SupportWidgetProps extends StyleProps {
    conversation: string | ((client: Client) => Promise<string | {
        readonly id: string;
    }>);
    create?: ((client: Client) => Promise<string | {
        readonly id: string;
    }>) | undefined;
    title?: string | undefined;
}
export declare function SupportWidget({ conversation, create, title, ...style }: SupportWidgetProps): import("react").JSX.Element | null;
