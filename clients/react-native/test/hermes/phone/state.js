/** A listener list with the subscriptions of React Native and Expo. */
export function emitter() {
  const listeners = new Set();
  return {
    listeners,
    addListener(_, listener) {
      listeners.add(listener);
      return { remove: () => listeners.delete(listener) };
    },
    emit: (event) => [...listeners].forEach((listener) => listener(event)),
  };
}

const initial = () => ({
  os: "android",
  /** The Expo SDK whose native behaviour the stand-ins have. */
  expo: 59,
  /** Makes each write lose a byte without an error. */
  shortWrites: false,
  /** The app's data directory. */
  home: "",
  /** Puts the databases directly into `home`, where the conformance drivers expect them. */
  flat: true,
  hasStorageModule: true,
  hasMlsModule: true,
  diskFull: false,
  appState: "active",
  /** The calls that began and ended background work. */
  work: [],
  network: { type: "WIFI", isConnected: true },
  sockets: 0,
  /** Called with each new socket, during its handshake. */
  onSocket: undefined,
  pushToken: "",
  notifications: [],
  badge: -1,
  /** What was read out to the user of a screen reader. */
  announced: [],
  /** How files were shown, each with its URL. */
  opened: [],
  warnings: [],
});

/** The simulated phone. Tests change it. */
export const phone = { ...initial(), appStates: emitter(), networks: emitter(), pushTokens: emitter(), backButton: emitter() };

/** Stands in for the package's native module of either system. */
export const ParleyPlatform = {
  directory: () => `${phone.home}/Library/Application Support/parley`,
  beginWork: () => void phone.work.push("begin"),
  endWork: () => void phone.work.push("end"),
};

export const resetPhone = () => void Object.assign(phone, initial());

export function setAppState(state) {
  phone.appState = state;
  phone.appStates.emit(state);
}

export function setNetwork(type) {
  phone.network = { type, isConnected: type !== "NONE" };
  phone.networks.emit(phone.network);
}

export const fileUrl = (path) => `file://${encodeURI(path).replace(/[#?]/g, encodeURIComponent)}`;

/** Returns the path on this machine of one of the phone's file URLs. */
export function localPath(url) {
  if (!/^file:\/\/\/[^ ?#]*$/.test(url)) throw new Error(`Not an encoded file URL: ${url}`);
  const path = decodeURIComponent(url.slice("file://".length));
  return phone.flat ? path.replace(/\/no_backup\/parley\/[0-9a-f]{32}/, "") : path;
}
