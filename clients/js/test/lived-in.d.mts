/** A running `parley serve --dev`: its host and port, its data directory and its program. */
export interface DevServer {
  readonly address: string;
  readonly data: string;
  readonly binary: string;
}

/** A support agent's account. The numbers are for a scale of 1. */
export interface Account {
  readonly user: string;
  /** Is in every group, as is a bot in the plain ones. */
  readonly colleague: string;
  /** 45 groups, each with one customer, the oldest first. */
  readonly tickets: readonly string[];
  readonly muted: readonly string[];
  /** 5 more tickets, which the user has left. */
  readonly left: readonly string[];
  /** 5 customers with a direct chat. The first 30 have also written in `team`. */
  readonly regulars: readonly string[];
  /** "Support team" has 2,000 messages, of which 300 are unread. At every scale it has 25 photos, 25 edits and one old PDF. */
  readonly team: string;
  /** The 250th newest message of `team`, which mentions the user. */
  readonly mention: number;
  /** "Incidents" has 20 roots with 40 replies each, and with 200 from a scale of 10. */
  readonly threads: string;
  /** Two groups at every scale. They are empty, because only a device that exists can be sent encrypted messages. */
  readonly encrypted: readonly string[];
  /** The customer of the oldest ticket, and a user with the same family name who shares no chat. */
  readonly oldCustomer: { readonly user: string; readonly name: string };
  readonly stranger: { readonly user: string; readonly name: string };
  /** A third of the messages have the common word. Only the oldest text of the colleague in `team` has the rare one. */
  readonly commonWord: string;
  readonly rareWord: string;
  /** Has the colleague send a message to each chat, and returns the sequences. The fields are those of the protocol's `Send`. */
  write(ids: readonly string[], fields?: object): Promise<number[]>;
}

/**
 * Creates an account and 200 other users. A scale of 10 gives 500 chats and 20,000 messages.
 * With `brief`, `team` has little more than its unread messages, and a thread has at most 80 replies.
 */
export function livedIn(server: DevServer, scale: number, user?: string, brief?: boolean): Promise<Account>;
