// The notifications on screen. Pages and the service worker both show them through a Tray, so a
// message that arrives by the socket and by push notifies once.

/** What a notification is about. An account is a user in a tenant, as `keyOf` names it. */
export interface NoticeData {
  readonly account: string;
  readonly conversation: string;
  readonly seq: number;
  /** The root, if the message is only in a thread. */
  readonly thread?: number | undefined;
  /** The message is a call that rings. Its notification stays on the screen for the ring time. */
  readonly call?: boolean;
  /** The message is a call that has stopped ringing. */
  readonly rung?: boolean;
}

/** Returns the fragment of the address that shows what a notification is about. */
export const fragmentOf = ({ conversation, thread }: Pick<NoticeData, "conversation" | "thread">): string =>
  thread ? `#${conversation}/${thread}` : `#${conversation}`;

/** The user whose device has the browser's one push subscription. */
export interface Owner {
  readonly account: string;
  readonly user: string;
  readonly previews: boolean;
  /** In the page's language: the worker has no catalog. `many` contains "{count}". An older page stored none. */
  readonly texts?: { readonly one: string; readonly many: string; readonly generic: string };
  readonly callTexts?: Partial<Record<"voice" | "video" | "answered" | "declined" | "missed" | "ended", string>>;
}

/** What the service worker posts to a page. The page answers `account` on the message's port. */
export type WorkerMessage =
  | { readonly type: "open"; readonly conversation: string; readonly thread?: number | undefined }
  | { readonly type: "account" | "resubscribe" };

interface State {
  owner: Owner | null;
  /** The newest message that was shown or read in each conversation, and when. */
  marks: (NoticeData & { readonly at: number })[];
}

const marksMax = 200;
/** Marks expire because a server that is restored from a backup reuses sequences. */
const markLifetime = 3_600_000;

/** Sets the count on the installed app's icon, where the browser has one. */
export const setBadge = async (count: number): Promise<void> => navigator.setAppBadge?.(count).catch(() => undefined);

const dataOf = (n: Notification) => n.data as NoticeData | null;
const same = (a: NoticeData | null, b: NoticeData) => a?.account === b.account && a.conversation === b.conversation;

/** Tray shows and removes the notifications of one service worker registration. */
export class Tray {
  constructor(readonly registration: ServiceWorkerRegistration) {}

  owner(): Promise<Owner | null> {
    return this.update(async (state) => state.owner);
  }

  async setOwner(owner: Owner): Promise<void> {
    await this.update(async (state) => {
      state.owner = owner;
    });
  }

  /** Replaces the conversation's notification, unless this message or a later one was dismissed
   * or read, or a later one is shown. It reports whether it did. A repeat makes no sound. */
  show(about: NoticeData, title: string, body: string, pushed: boolean): Promise<boolean> {
    return this.update(async (state) => {
      if (pushed && state.owner?.account !== about.account) return false; // signed out meanwhile
      const shown = (await this.shown()).map(dataOf).find((data) => same(data, about));
      const newest = Math.max(shown?.seq ?? 0, state.marks.find((m) => same(m, about))?.seq ?? 0);
      if (about.seq < newest || (about.seq === newest && !shown)) return false;
      if ((shown?.call || shown?.rung) && shown.seq === about.seq) return true; // the call's message also has an ordinary notification
      const ringing = about.call && { renotify: true, requireInteraction: true, vibrate: [600, 300, 600, 300, 600] };
      const options = { body, tag: about.conversation, data: about, renotify: about.seq > newest, ...ringing }; // TypeScript lacks renotify
      await this.display(title, options);
      mark(state, about);
      return true;
    });
  }

  /** Returns the operator's name for the app, which a service worker finds only in the stored manifest. */
  appName(): Promise<string> {
    return caches
      .match(`${this.registration.scope}manifest.webmanifest`, { ignoreVary: true })
      .then(async (manifest) => ((await manifest!.json()) as { name: string }).name)
      .catch(() => "Parley");
  }

  /** Shows a notification that reveals nothing. */
  showGeneric(body = "You may have new messages."): Promise<void> {
    return this.locked(async () => this.display(await this.appName(), { body, tag: "generic" }));
  }

  /** Shows a silent notification and removes it at once. */
  async flash(): Promise<void> {
    await this.display(await this.appName(), { tag: "flash", silent: true });
    for (const n of await this.registration.getNotifications({ tag: "flash" })) n.close();
  }

  /** Removes the notifications of messages that were read. It reports whether none was newer. */
  clear(...read: readonly NoticeData[]): Promise<boolean> {
    return this.update(async (state) => {
      for (const n of await this.shown()) {
        const data = dataOf(n);
        if (data && read.some((r) => same(data, r) && data.seq <= r.seq)) n.close();
      }
      return read.map((r) => mark(state, r)).every(Boolean);
    });
  }

  /** Removes the notifications that `obsolete` selects. It gets null for a generic one. */
  remove(obsolete: (data: NoticeData | null) => boolean): Promise<void> {
    return this.locked(async () => {
      for (const n of await this.shown()) if (obsolete(dataOf(n))) n.close();
    });
  }

  /** Removes everything about one account, or about all. */
  async forget(account?: string): Promise<void> {
    const affected = (about: { account: string } | null) => account === undefined || !about || about.account === account;
    await this.update(async (state) => {
      state.marks = state.marks.filter((m) => !affected(m));
      if (affected(state.owner)) state.owner = null;
    });
    await this.remove(affected);
  }

  private shown(): Promise<Notification[]> {
    return this.registration.getNotifications();
  }

  /** Shows a notification with the app's icons. */
  display(title: string, options: NotificationOptions): Promise<void> {
    const { scope } = this.registration;
    return this.registration.showNotification(title, { icon: `${scope}icons/192.png`, badge: `${scope}icons/badge.png`, ...options });
  }

  /** Runs one piece of work at a time, across pages and the worker. */
  async locked<T>(work: (name: string) => Promise<T>): Promise<T> {
    const name = `parley-tray ${this.registration.scope}`;
    return navigator.locks.request(name, () => work(name));
  }

  /** Runs `change` on the state, which pages and the worker share in the Cache API. */
  private update<T>(change: (state: State) => Promise<T>): Promise<T> {
    const { scope } = this.registration;
    return this.locked(async (name) => {
      const before = (await (await caches.match(scope, { cacheName: name }))?.text()) ?? JSON.stringify({ owner: null, marks: [] });
      const state = JSON.parse(before) as State;
      state.marks = state.marks.filter((m) => Math.abs(Date.now() - m.at) < markLifetime);
      const result = await change(state);
      const after = JSON.stringify(state);
      if (!state.owner && state.marks.length === 0)
        await caches.delete(name); // needs no free space
      else if (after !== before) await (await caches.open(name)).put(scope, new Response(after));
      return result;
    });
  }
}

/** Records a message unless a later one is recorded, and reports whether it did. */
function mark(state: State, about: NoticeData): boolean {
  if (state.marks.some((m) => same(m, about) && m.seq > about.seq)) return false;
  state.marks = [...state.marks.filter((m) => !same(m, about)), { ...about, at: Date.now() }].slice(-marksMax);
  return true;
}
