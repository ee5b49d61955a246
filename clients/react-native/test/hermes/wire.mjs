// The encoding of messages between Node and Hermes: JSON, with bytes as {"$bytes": one character for each}.

export function textOf(bytes) {
  let text = "";
  for (let at = 0; at < bytes.length; at += 4096) text += String.fromCharCode.apply(null, bytes.subarray(at, at + 4096));
  return text;
}

export function bytesOf(text) {
  const bytes = new Uint8Array(text.length);
  for (let i = 0; i < text.length; i++) bytes[i] = text.charCodeAt(i);
  return bytes;
}

function replace(key, value) {
  return this[key] instanceof Uint8Array ? { $bytes: textOf(this[key]) } : value;
}

/** Escapes what would end a line or not survive UTF-8. */
export const escaped = (json) => json.replace(/[\u2028\u2029\ud800-\udfff]/g, (c) => `\\u${c.charCodeAt(0).toString(16)}`);

export const encode = (message) => escaped(JSON.stringify(message, replace));

export const decode = (json) => JSON.parse(json, (_, value) => (typeof value?.$bytes === "string" ? bytesOf(value.$bytes) : value));
