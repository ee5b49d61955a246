// The browser's one session at the provider. It is in IndexedDB because a tab that gets the lock must
// see the previous tab's write: localStorage reaches other tabs later, and a refresh token may work only once.
import { settings } from "../settings.ts";

export interface Session {
  readonly idToken: string;
  readonly refreshToken: string | undefined;
  /** The ID token has a value in the claim that makes moderators. Only the server knows which values do. */
  readonly mayModerate?: boolean;
  /** When the ID token is due for renewal and when it expires, by this device's clock. */
  readonly renewAt: number;
  readonly expiresAt: number;
}

const name = "parley-oidc";
const key = () => `${settings.oidc!.issuer} ${settings.oidc!.clientId}`;

/** The session where storage is blocked or full. It then lasts as long as the page. */
let unsaved: { session: Session | undefined } | undefined;

function transact<T>(mode: IDBTransactionMode, act: (store: IDBObjectStore) => IDBRequest<T>): Promise<T> {
  return new Promise<IDBDatabase>((resolve, reject) => {
    const opening = indexedDB.open(name);
    opening.onupgradeneeded = () => opening.result.createObjectStore("sessions");
    opening.onsuccess = () => resolve(opening.result);
    opening.onerror = () => reject(opening.error);
  }).then((db) =>
    new Promise<T>((resolve, reject) => {
      const transaction = db.transaction("sessions", mode, { durability: "strict" });
      const request = act(transaction.objectStore("sessions"));
      transaction.oncomplete = () => resolve(request.result);
      transaction.onabort = () => reject(transaction.error);
    }).finally(() => db.close()),
  );
}

export async function readSession(): Promise<Session | undefined> {
  return unsaved ? unsaved.session : transact<Session | undefined>("readonly", (s) => s.get(key())).catch(() => undefined);
}

/** Replaces or deletes the session. Call it within `exclusively`. */
export async function writeSession(session: Session | undefined): Promise<void> {
  const written = session ? transact("readwrite", (s) => s.put(session, key())) : transact("readwrite", (s) => s.delete(key()));
  unsaved = await written.then(
    () => undefined,
    () => ({ session }),
  );
}

/** Runs one change to the session at a time, across tabs. A page that may not use locks shares no storage either. */
export async function exclusively<T>(change: () => Promise<T>): Promise<T> {
  const allowed = await navigator.locks?.query().catch(() => undefined);
  return allowed ? navigator.locks.request(name, change) : change();
}
