import { type ReactElement } from "react";
import { type ViewProps } from "react-native";
import type { PickedFile } from "../picked-file.ts";
export interface ComposerProps extends Pick<ViewProps, "style"> {
    conversation: string;
    pickFiles?: (() => Promise<readonly PickedFile[]>) | undefined;
}
export declare function Composer({ conversation: reference, pickFiles, style }: ComposerProps): ReactElement | null;
