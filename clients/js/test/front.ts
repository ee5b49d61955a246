// A web server in front of Parley, as an app, a CDN or a captive portal is.
import { once } from "node:events";
import { createServer, request, type IncomingMessage, type ServerResponse } from "node:http";
import { connect, type AddressInfo, type Socket } from "node:net";
import type { TestContext } from "node:test";

/** Answers a request in Parley's place, or returns something falsy to pass it on. */
export type Intercept = (q: IncomingMessage, r: ServerResponse) => unknown;

export const page = (r: ServerResponse, status = 200) => r.writeHead(status, { "Content-Type": "text/html" }).end("<h1>Welcome</h1>");

/** Refuses a request as Parley does. */
export const problem = (r: ServerResponse, status: number) =>
  r.writeHead(status, { "Content-Type": "application/problem+json", "Access-Control-Allow-Origin": "*" }).end("{}");

/** nginx's default limit on bodies. */
export const bodyLimit: Intercept = (q, r) => Number(q.headers["content-length"]) > 2 ** 20 && page(r, 413);

export class Front {
  intercept: Intercept = () => false;
  /** Returns Parley's path for one of this server, or undefined if the app serves it. */
  route = (path: string): string | undefined => path;
  /** Refuses HEAD and PATCH, as some proxies do. */
  onlyPut = false;
  readonly requests: { method: string; path: string; size: number; offset: number }[] = [];
  port = 0;

  static async start(t: TestContext, target: number): Promise<Front> {
    const front = new Front();
    const sockets = new Set<Socket>();
    const server = createServer((q, r) => front.#serve(q, r, target));
    server.on("connection", (socket) => sockets.add(socket));
    server.on("upgrade", (q, client) => {
      const parley = connect(target, "127.0.0.1");
      delete q.headers.origin; // Parley does not know the test's origins
      const headers = Object.entries(q.headers).map(([name, value]) => `${name}: ${String(value)}\r\n`);
      parley.write(`GET ${front.route(q.url!)} HTTP/1.1\r\n${headers.join("")}\r\n`);
      client.pipe(parley).pipe(client);
      for (const side of [client, parley]) side.on("error", () => {}).on("close", () => [client, parley].forEach((s) => s.destroy()));
    });
    await once(server.listen(0, "127.0.0.1"), "listening");
    t.after(() => {
      server.close();
      for (const socket of sockets) socket.destroy();
    });
    front.port = (server.address() as AddressInfo).port;
    return front;
  }

  get socket(): string {
    return `ws://127.0.0.1:${this.port}/ws`;
  }

  /** The methods of the requests so far. */
  get methods(): string[] {
    return this.requests.map(({ method }) => method);
  }

  #serve(q: IncomingMessage, r: ServerResponse, port: number): void {
    const { method = "", headers, url = "" } = q;
    this.requests.push({ method, path: url, size: Number(headers["content-length"] ?? 0), offset: Number(headers["upload-offset"] ?? 0) });
    if (this.intercept(q, r)) return;
    if (this.onlyPut && (method === "HEAD" || method === "PATCH")) return void page(r, 405);
    const path = this.route(url);
    if (path === undefined) return void page(r);
    const passed = request({ host: "127.0.0.1", port, method, path, headers, agent: false }, (answer) => {
      answer.on("error", () => r.destroy()).pipe(r.writeHead(answer.statusCode!, answer.headers));
    });
    q.pipe(passed.on("error", () => r.headersSent || r.destroy()));
    r.on("close", () => passed.destroy());
  }
}
