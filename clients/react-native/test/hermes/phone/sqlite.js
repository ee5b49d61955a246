// The native half of expo-sqlite. As on a phone, its errors have only SQLite's message.
import { call, newId } from "./loop.js";
import { localPath } from "./state.js";

class NativeDatabase {
  id = newId();

  constructor(url) {
    this.path = localPath(url);
  }

  initAsync = () => call("sqlOpen", this.id, this.path);
  execAsync = (text) => call("sqlExec", this.id, text);
  prepareAsync = (statement, text) => call("sqlPrepare", statement.id, this.id, text);
  closeAsync = () => call("sqlClose", this.id);
}

class NativeStatement {
  id = newId();
  rows = [];

  async runAsync(_, values, blobs) {
    const rows = await call("sqlRun", this.id, Object.assign([], values, blobs));
    this.rows = rows.map((row) => row.map((value) => (value instanceof Uint8Array ? value.buffer : value)));
    return { firstRowValues: this.rows.shift() ?? [] };
  }

  getColumnNamesAsync = async () => [];
  getAllAsync = async () => this.rows.splice(0);
  finalizeAsync = () => call("sqlFinalize", this.id);
}

export const ExpoSQLite = { NativeDatabase, NativeStatement, async ensureDatabasePathExistsAsync() {} };
