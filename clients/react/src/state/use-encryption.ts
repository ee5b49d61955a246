import { useEffect, useState } from "react";
import type { Conversation, DeviceId, DevicesApi, EncryptionStatus, ResendRequest, SafetyNumber, UserId } from "@parleychat/client";
import { useLive } from "./live.ts";

/** Returns the state of the conversation's encryption, or undefined if it is unencrypted or not read yet. */
export const useEncryptionStatus = (c: Conversation): EncryptionStatus | undefined => useEncryption(c, "", (e) => e.status(c.id));

/** Returns the safety number with a member: undefined until it is read, and null while there is none. */
export const useSafetyNumber = (c: Conversation, user: UserId): SafetyNumber | null | undefined =>
  useEncryption(c, user, (e) =>
    e.safetyNumber(c.id, user).then(
      (number) => number ?? null,
      () => null,
    ),
  );

/** Returns the requests of unverified devices for the user's messages, which wait for approval. */
export const useResendRequests = (c: Conversation): readonly ResendRequest[] | undefined =>
  useEncryption(c, "", (e) => e.resendRequests(c.id));

/** Returns the user's devices that are not linked. Only groups pair devices with keys, so it asks the latest encrypted conversation. */
export function useUnlinkedDevices(): DeviceId[] {
  const { client } = useLive("list");
  const c = client.conversations().find(({ encrypted, left }) => encrypted && !left) ?? { id: "", encrypted: false };
  const unverified = useEncryption(c, "", (e) => e.status(c.id))?.unverified ?? [];
  return unverified.flatMap(({ user, device }) => (user === client.user ? [device] : []));
}

/** Returns the members who have not confirmed decrypting an own message, or undefined until that is read. */
export function useLacking(c: Conversation, seq: number): readonly UserId[] | undefined {
  const passed = c.members?.reduce((n, m) => n + Number(m.delivered >= seq) + Number(m.read >= seq), 0);
  const lacking = useEncryption(c, `${seq} ${passed}`, (e) => e.lacking(c.id, seq));
  return c.encrypted ? lacking : [];
}

/** Returns the members who joined after an own encrypted message, or undefined until that is read. */
export function useExcluded(c: Conversation, seq: number): readonly UserId[] | undefined {
  const excluded = useEncryption(c, `${seq} ${c.members?.length}`, (e) => e.excluded(c.id, seq));
  return c.encrypted ? excluded : [];
}

/** Reads a value of the encryption layer, and again after each change. `key` identifies what `read` asks for. */
function useEncryption<T>(
  { id, encrypted }: Pick<Conversation, "id" | "encrypted">,
  key: string,
  read: (e: DevicesApi) => Promise<T>,
): T | undefined {
  const { client } = useLive("connection");
  const [value, setValue] = useState<T>();
  useEffect(() => {
    if (!encrypted) return;
    let latest = 0;
    const refresh = () => {
      const turn = ++latest;
      read(client.encryption).then(
        (v) => {
          if (turn === latest) setValue(v);
        },
        () => undefined,
      ); // read again after reconnecting
    };
    refresh();
    const end = client.on("encryption", (e) => {
      if (e.id === id) refresh();
    });
    return () => {
      latest++;
      end();
    };
  }, [client, id, encrypted, key, client.connection.status === "online"]);
  return value;
}
