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

  checkCreation() {
    if (phone.os === "android" && !/\/(files|cache)(\/|$)/.test(this.path))
      throw new Error("Missing 'WRITE' permission for accessing the file.");
  }
}

function write(op, path, bytes) {
  if (phone.diskFull) throw new Error("java.io.IOException: write failed: ENOSPC (No space left on device)");
  callSync(op, path, bytes);
}

class FileSystemFile extends Entry {
  get exists() {
    return callSync("kind", this.path).file;
  }

  get size() {
    return callSync("kind", this.path).size;
  }

  create({ overwrite }) {
    this.checkCreation();
    if (!overwrite && this.exists) throw new Error("it already exists");
    callSync("write", this.path, "");
  }

  write(bytes) {
    write("write", this.path, bytes);
  }

  bytes() {
    return call("read", this.path);
  }

  move(to) {
    return call("rename", this.path, to.path);
  }

  open() {
    return { writeBytes: (bytes) => write("append", this.path, bytes), close() {} };
  }
}

class FileSystemDirectory extends Entry {
  get exists() {
    return callSync("kind", this.path).directory;
  }

  create() {
    this.checkCreation();
    if (this.exists) throw new Error("it already exists");
    callSync("mkdir", this.path);
  }
}

class FileSystemUploadTask {
  id = newId();
  addListener = emitter().addListener;
  cancel = () => send("requestEnd", this.id);
  start = (url, file, { httpMethod, headers }) =>
    call("request", this.id, url, { method: httpMethod, headers }, file.path).finally(this.cancel);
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
