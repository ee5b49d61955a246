import { invalidResponse } from "../errors.js";
import type { FoundMember } from "../find-api.js";
import { profileView } from "../views.js";
import { toHex } from "../wire/bytes.js";
import type { Asker } from "./ask.js";

const foundMax = 50;

/** Reads pages until it has searched all groups or found enough people. */
export async function searchMembers(asker: Asker, query: string): Promise<FoundMember[]> {
  const found = new Map<string, FoundMember>();
  let cursor: Uint8Array = new Uint8Array();
  do {
    const { foundMembers: page } = await asker.ask({ searchMembers: { query, cursor } }, true);
    if (!page) throw invalidResponse();
    for (const { profile, conversation } of page.members) {
      if (profile) found.set(profile.user, { profile: profileView(profile, false), conversation: toHex(conversation) });
    }
    cursor = page.cursor;
  } while (cursor.length > 0 && found.size < foundMax);
  return [...found.values()].slice(0, foundMax);
}
