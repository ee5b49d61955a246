import { useEffect, useState } from "react";
import type { Account } from "@parleychat/client";
import { useLive } from "../state/live.ts";

/** Returns this device's standing in the user's account: undefined until it is read, and null if encryption cannot start. */
export function useAccount(wanted = true): Account | null | undefined {
  const { client } = useLive("connection");
  const [account, setAccount] = useState<Account | null>();
  useEffect(() => {
    if (!wanted) return;
    let latest = 0;
    const refresh = () => {
      const turn = ++latest;
      void client.encryption
        .account()
        .catch(() => null)
        .then((a) => {
          if (turn === latest) setAccount(a);
        });
    };
    refresh();
    const end = client.encryption.onAccount(refresh);
    return () => {
      latest++;
      end();
    };
  }, [client, wanted, client.connection.status === "online"]);
  return account;
}
