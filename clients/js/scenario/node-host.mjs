// The Node host, with the WebSocket and the SQLite that Node 20 lacks.
import { createRequire } from "node:module";
import WebSocket from "ws";
import { openClient } from "../dist/host.js";
import { nodeHost } from "../dist/host-node.js";

export const host = nodeHost({ webSocket: WebSocket, database: createRequire(import.meta.url)("@photostructure/sqlite").DatabaseSync });

export const openOnNode = (options) => openClient(host, options);
