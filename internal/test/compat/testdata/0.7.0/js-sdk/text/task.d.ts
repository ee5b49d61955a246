import { type Block } from "./tree.js";
export interface Task {
    readonly done: boolean;
    readonly blocks: readonly Block[];
}
export declare function taskOf(item: readonly Block[]): Task | undefined;
