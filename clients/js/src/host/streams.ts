// The part of the Streams API that age-encryption uses on a file in memory, for engines without it.
// portable.mjs gives these to that library in place of the globals. Chunks are pulled, so there is one reader at a time.

interface Controller {
  enqueue(chunk: Uint8Array): void;
  close(): void;
}

interface Transformer {
  start?(controller: Controller): void;
  transform?(chunk: Uint8Array, controller: Controller): void;
  flush?(controller: Controller): void;
}

export class TransformStream {
  constructor(readonly transformer: Transformer) {}
}

export class ReadableStream {
  readonly #chunks: Uint8Array[] = [];
  readonly #controller: Controller = { enqueue: (chunk) => void this.#chunks.push(chunk), close: () => {} };
  /** Takes one step towards more chunks. Undefined at the end of the input. */
  #pull: (() => void) | undefined;

  constructor(source: Pick<Transformer, "start">) {
    source.start?.(this.#controller);
  }

  /** Returns the next chunk, or undefined at the end. */
  take(): Uint8Array | undefined {
    while (this.#chunks.length === 0 && this.#pull) this.#pull();
    return this.#chunks.shift();
  }

  getReader(): { read(): Promise<{ done: boolean; value: Uint8Array | undefined }>; releaseLock(): void } {
    return {
      read: async () => {
        const value = this.take();
        return { done: !value, value };
      },
      releaseLock() {},
    };
  }

  pipeThrough({ transformer }: TransformStream): ReadableStream {
    const output = new ReadableStream(transformer);
    output.#pull = () => {
      const chunk = this.take();
      if (!chunk) {
        output.#pull = undefined;
        transformer.flush?.(output.#controller);
      } else if (transformer.transform) {
        transformer.transform(chunk, output.#controller);
      } else {
        output.#controller.enqueue(chunk);
      }
    };
    return output;
  }
}

export class Response {
  constructor(readonly body: ReadableStream) {}

  async arrayBuffer(): Promise<ArrayBuffer> {
    const chunks: Uint8Array[] = [];
    for (let chunk = this.body.take(); chunk; chunk = this.body.take()) chunks.push(chunk);
    const all = new Uint8Array(chunks.reduce((size, chunk) => size + chunk.length, 0));
    let at = 0;
    for (const chunk of chunks) {
      all.set(chunk, at);
      at += chunk.length;
    }
    return all.buffer;
  }
}
