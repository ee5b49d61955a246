// The Node host, with Node's own WebSocket and SQLite.
import { openClient } from "../dist/host.js";
import { nodeHost } from "../dist/host-node.js";

export const host = nodeHost();

export const openOnNode = (options) => openClient(host, options);
