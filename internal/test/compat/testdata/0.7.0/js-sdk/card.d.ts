import type { Card, Message, Place } from "./api.js";
import type { LinkDetails } from "./link-api.js";
import type { MessageRecord } from "./store.js";
export declare function encodeCard(card: Card | null | undefined): string;
type Carrier = Pick<MessageRecord, "card" | "annotations"> & {
    readonly text?: string | undefined;
};
export declare function cardView({ card: json, text, annotations }: Carrier): Pick<Message, "card" | "poll" | "link" | "call"> | undefined;
export declare function linkCard(url: string, details: LinkDetails): Card | undefined;
export declare function locationMessage({ latitude, longitude, accuracy, name, address }: Place): {
    text: string;
    card: Card;
};
export {};
