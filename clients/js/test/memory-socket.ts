// A WebSocket connection in memory. Data arrives in a later turn of the event loop, and in no simulated time.
import { EventEmitter } from "node:events";
import type { WebSocketConstructor, WebSocketLike } from "../src/index.js";
import { holdClock } from "./fake-clock.js";

type Frame = string | Uint8Array;

/** The close code of a connection that ended without a close frame. */
const abnormal = 1006;

/** The server's end of a connection: the part of a socket of `ws` that the fake server uses. */
export interface ServerSocket {
  on(event: "message", listener: (data: Buffer, binary: boolean) => void): unknown;
  on(event: "close", listener: (code: number) => void): unknown;
  send(frame: Frame): void;
  close(code: number): void;
  terminate(): void;
  /** Stops reading, as a frozen server does. */
  pause(): void;
}

/** Calls a function in the next turn of the event loop. Simulated time waits for it. */
export function nextTurn(call: () => void): void {
  void holdClock(new Promise(setImmediate).then(call));
}

/** One direction of a connection. As over TCP, the frames that were written together arrive together. */
class Pipe {
  #frames: Frame[] = [];
  #ended = false;

  constructor(
    readonly onFrame: (frame: Frame) => void,
    readonly onEnd: (code: number) => void,
  ) {}

  write(frame: Frame): void {
    if (this.#ended) return;
    if (this.#frames.length === 0) nextTurn(() => this.#frames.splice(0).forEach(this.onFrame));
    this.#frames.push(typeof frame === "string" ? frame : new Uint8Array(frame));
  }

  end(code: number): void {
    if (this.#ended) return;
    this.#ended = true;
    nextTurn(() => this.onEnd(code));
  }
}

class ServerEnd extends EventEmitter implements ServerSocket {
  readonly toServer: Pipe;
  readonly #toClient: Pipe;
  #reading = true;

  constructor(toClient: Pipe) {
    super();
    this.#toClient = toClient;
    this.toServer = new Pipe(
      (frame) => this.#received(frame),
      (code) => this.#closed(code),
    );
  }

  #received(frame: Frame): void {
    if (this.#reading) this.emit("message", Buffer.from(frame), typeof frame !== "string");
  }

  #closed(code: number): void {
    this.#toClient.end(code);
    this.emit("close", code);
  }

  send(frame: Frame): void {
    this.#toClient.write(frame);
  }

  close(code: number): void {
    this.#toClient.end(code);
  }

  terminate(): void {
    this.pause();
    this.close(abnormal);
  }

  pause(): void {
    this.#reading = false;
  }
}

/** Returns a WebSocket class for clients. `accept` gets the server's end of each connection. */
export function memoryWebSocket(accept: (socket: ServerSocket, url: string, protocols: string[]) => void): WebSocketConstructor {
  return class implements WebSocketLike {
    binaryType = "arraybuffer";
    readyState = 0;
    readonly bufferedAmount = 0;
    onopen: (() => void) | null = null;
    onmessage: ((event: { data: string | ArrayBufferLike }) => void) | null = null;
    onclose: ((event: { code: number; reason: string }) => void) | null = null;
    onerror = null;
    readonly #server = new ServerEnd(
      new Pipe(
        (frame) => this.onmessage?.({ data: typeof frame === "string" ? frame : frame.buffer }),
        (code) => this.#closed(code),
      ),
    );

    constructor(url: string, protocols: string[]) {
      nextTurn(() => {
        if (this.readyState !== 0) return; // closed during the handshake
        this.readyState = 1;
        accept(this.#server, url, protocols);
        this.onopen?.();
      });
    }

    #closed(code: number): void {
      this.readyState = 3;
      this.#server.toServer.end(code);
      this.onclose?.({ code, reason: "" });
    }

    send(frame: Frame): void {
      if (this.readyState === 0) throw new Error("the socket is not open yet");
      this.#server.toServer.write(frame);
    }

    close(code = 1005): void {
      if (this.readyState >= 2) return;
      this.readyState = 2;
      this.#server.toServer.end(code);
    }
  };
}
