import type { Features } from "../state/features.ts";
import type { Components } from "../ui/slots.ts";

const known = {
  components: {
    Attachment: true,
    Avatar: true,
    Composer: true,
    ComposerButtons: true,
    ConversationMenu: true,
    ConversationRow: true,
    DateSeparator: true,
    Details: true,
    Empty: true,
    Header: true,
    ListHeader: true,
    Message: true,
    MessageContent: true,
    MessageMenu: true,
    MessageTools: true,
    PendingMessage: true,
    PinBar: true,
    SearchResult: true,
    SystemMessage: true,
    ThreadHeader: true,
    ThreadSummary: true,
  } satisfies Record<keyof Components, true>,
  features: {
    attachments: true,
    deleting: true,
    details: true,
    editing: true,
    emojiPicker: true,
    forwarding: true,
    linkPreviews: true,
    listFilters: true,
    newConversations: true,
    pins: true,
    polls: true,
    profile: true,
    reactions: true,
    replies: true,
    reporting: true,
    search: true,
    sound: true,
    threads: true,
    userIds: true,
    voiceMessages: true,
  } satisfies Record<keyof Features, true>,
};

/** Logs the misspelt names in one of the provider's props, which would otherwise be ignored without a trace. */
export function checkNames(prop: keyof typeof known, given: object | undefined): void {
  const names = Object.keys(known[prop]);
  for (const name of Object.keys(given ?? {})) {
    if (!names.includes(name)) console.error(`<ParleyProvider>: unknown name "${name}" in ${prop}. Use one of ${names.join(", ")}.`);
  }
}
