// The voice and video calls of record-data.mjs, which need rules version 7.
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { basename, join } from "node:path";
import { json } from "node:stream/consumers";
import { until } from "./js-devices.mjs";
import { admin, seq } from "./record-features.mjs";

/** The participants of each room in the mock. */
const rooms = new Map();

const roomService = {
  CreateRoom: ({ name }) => void rooms.set(name, rooms.get(name) ?? []),
  DeleteRoom: ({ room }) => void rooms.delete(room),
  ListRooms: ({ names }) => ({ rooms: [...rooms.keys()].filter((name) => !names || names.includes(name)).map((name) => ({ name })) }),
  ListParticipants: ({ room }) => ({ participants: rooms.get(room) }),
};

/** Returns the server's flags for a local stand-in for LiveKit's room API. */
export async function mockLiveKit(dir) {
  const mock = createServer((request, response) => {
    const method = roomService[basename(request.url)];
    if (!method) return void response.writeHead(404).end();
    json(request).then(
      (body) => response.end(JSON.stringify(method(body) ?? {})),
      () => response.destroy(), // the server was killed
    );
  });
  await once(mock.listen(0, "127.0.0.1").unref(), "listening");
  writeFileSync(join(dir, "livekit.key"), `test: ${randomBytes(32).toString("hex")}\n`, { mode: 0o600 });
  return ["--livekit-url", `ws://127.0.0.1:${mock.address().port}`, "--livekit-key-file", join(dir, "livekit.key")];
}

/** Makes calls that end in each way, and one that stays active. Returns what is to be recorded, as useFeatures does. */
export async function useCalls(name, { call, create, send, signIn, socketRequest }) {
  const users = [`caller-${name}`, `guest-${name}`];
  const [caller, guest] = users;
  await signIn(...users);

  async function act(user, action, message, options) {
    const conversation = Buffer.from(message.split("/")[3].replaceAll("-", ""), "hex").toString("base64");
    const request = { conversation, seq: seq(message), action: `CALL_ACTION_${action}`, ...options };
    const { token } = (await socketRequest(user, { call: request })).callStatus;
    if (!token) return;
    const claims = JSON.parse(Buffer.from(token.split(".")[1], "base64url"));
    rooms.get(claims.video.room).push({ identity: claims.sub });
  }

  async function start(conversation, options = {}) {
    const message = await send(caller, conversation, { text: `${name}: call`, card: { type: "call", video: options.video } });
    await act(caller, "START", message, options);
    return message;
  }

  const calls = await create(caller, { kind: "direct", peer: "bob" });
  await act(caller, "LEAVE", await start(calls)); // missed
  await act("bob", "DECLINE", await start(calls));
  const answered = await start(calls, { video: true });
  await act("bob", "JOIN", answered);
  await act("bob", "LEAVE", answered);
  await start(calls);
  await call("", `DELETE ${admin(calls)}/call`);

  const meeting = await create(caller, { kind: "group", title: `Meeting ${name}`, members: ["bob", "cat", guest] });
  const moved = await start(meeting);
  await act(guest, "JOIN", moved);
  await act("cat", "DECLINE", moved);
  await call(caller, `DELETE ${meeting}/members/${guest}`);
  await until("the call to move", async () => (await call("", `GET ${admin(meeting)}/messages`)).messages.some((m) => m.call?.moved));
  await act("bob", "JOIN", await start(meeting, { follows: seq(moved) }));
  return { chats: { calls, meeting }, users, reads: [], openCall: basename(meeting) };
}
