// The native half of expo-file-system.
import { call, callSync, newId, send } from "./loop.js";
import { emitter, fileUrl, localPath, phone } from "./state.js";

class Entry {
  constructor(uri) {
    this.uri = uri;
    this.path = localPath(uri);
  }

  validatePath() {}

  delete() {
    callSync("remove", this.path);
  }

  /** Outside `files` and `cache`, Android's module can write only to a path that exists. */
  checkWritable() {
    if (phone.os === "android" && !/\/(files|cache)(\/|$)/.test(this.uri) && !this.exists)
      throw new Error("Missing 'WRITE' permission for accessing the file.");
  }
}

function checkSpace() {
  if (phone.diskFull) throw new Error("java.io.IOException: write failed: ENOSPC (No space left on device)");
}

/** Writes are asynchronous from Expo 58, and one fails if its handle is closed before it runs. */
function write(op, path, bytes, handle) {
  function now() {
    if (handle?.closed) throw new Error("file handle is closed");
    checkSpace();
    callSync(op, path, phone.shortWrites ? bytes.subarray(1) : bytes, handle?.offset);
    if (handle) handle.offset += bytes.length - (phone.shortWrites ? 1 : 0);
  }
  return phone.expo >= 58
    ? call("kind", path)
        .then(() => call("kind", path))
        .then(now)
    : now();
}

class FileSystemFile extends Entry {
  get exists() {
    return callSync("kind", this.path).file;
  }

  get size() {
    return callSync("kind", this.path).size;
  }

  create({ overwrite }) {
    this.checkWritable();
    if (!overwrite && this.exists) throw new Error("it already exists");
    callSync("write", this.path, "");
  }

  write(bytes) {
    return write("write", this.path, bytes);
  }

  get preview() {
    return phone.expo >= 58 ? async () => phone.opened.push(["preview", this.uri]) : undefined;
  }

  bytes() {
    return call("read", this.path);
  }

  async copy(to) {
    to.checkWritable();
    checkSpace();
    await call("copy", this.path, to.path);
  }

  async move(to) {
    to.checkWritable();
    return call("rename", this.path, to.path);
  }

  open() {
    const handle = {
      closed: false,
      offset: 0,
      readBytes: (size) => (phone.expo >= 58 ? call : callSync)("readAt", this.path, handle.offset, size),
      writeBytes: (bytes) => write("writeAt", this.path, bytes, handle),
      close() {
        handle.closed = true;
      },
    };
    return handle;
  }
}

class FileSystemDirectory extends Entry {
  get exists() {
    return callSync("kind", this.path).directory;
  }

  create() {
    this.checkWritable();
    if (this.exists) throw new Error("it already exists");
    callSync("mkdir", this.path);
  }

  createDirectory(name) {
    return this.createChild("mkdir", name);
  }

  createFile(name) {
    return this.createChild("append", name);
  }

  createChild(op, name) {
    if (!this.exists) throw new Error("the directory does not exist");
    const uri = `${this.uri.replace(/\/$/, "")}/${encodeURIComponent(name)}`;
    callSync(op, localPath(uri), "");
    return { uri };
  }
}

class FileSystemUploadTask {
  id = newId();
  events = emitter();
  addListener = this.events.addListener;
  cancel = () => send("requestEnd", this.id);

  start(url, file, { httpMethod, headers }) {
    const count = phone.os === "ios" ? BigInt : Number; // as some releases of Expo 58 do
    this.events.emit({ bytesSent: count(0), totalBytes: count(file.size) });
    return call("request", this.id, url, { method: httpMethod, headers }, file.path).finally(this.cancel);
  }
}

const directory = (android, ios) => `${fileUrl(phone.home)}/${phone.os === "android" ? android : ios}/`;

export const FileSystem = {
  FileSystemFile,
  FileSystemDirectory,
  FileSystemUploadTask,
  get documentDirectory() {
    return directory("files", "Documents");
  },
  get cacheDirectory() {
    return directory("cache", "Library/Caches");
  },
};
