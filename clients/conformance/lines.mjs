/** Yields a stream's lines. Node's readline also splits at U+2028 and U+2029, which JSON strings can contain. */
export async function* lines(stream) {
  let rest = "";
  for await (const chunk of stream.setEncoding("utf8")) {
    const parts = chunk.split("\n");
    parts[0] = rest + parts[0];
    rest = parts.pop();
    yield* parts;
  }
  if (rest !== "") yield rest;
}

/** Calls `receive` with each line, and resolves when the stream has ended. */
export async function eachLine(stream, receive) {
  for await (const line of lines(stream)) receive(line);
}
