// Records encrypted backups for record-data.mjs, which the server keeps as user files: that of kim by the Go SDK, and
// that of lea by the JavaScript SDK. Their conversation also has notes, device lists, a quoted report and an erased member.
import { idOf, say, sees, until } from "./js-devices.mjs";

/** Returns the recovery codes, and the texts that both backups have. No store of these devices is kept. */
export async function recordBackups({ sdk, chat, call }) {
  const [lea, max] = await Promise.all([sdk.node("lea", "discarded"), sdk.node("max", "discarded")]);
  await Promise.all([lea, max].map(sdk.hasKeys));
  const texts = ["kim before the backup", "lea before the backup: Grüße 🌍"];
  await chat("kim", "discarded", ["/group vault lea max", "/encrypt", texts[0]]);
  const conversation = await idOf(lea, "vault");
  await sees(lea, conversation, [texts[0]]);
  await say(lea, conversation, texts[1]);
  await say(max, conversation, "max is erased later");
  await sees(lea, conversation, ["max is erased later"]);

  const items = await lea.run(async (c) => (await c.history(conversation, { after: 0 })).items);
  const seqOf = (text) => items.find((item) => item.text === text).seq;
  const hasConfirmed = async (c) => !(await c.encryption.lacking(conversation, seqOf(texts[1]))).includes("max");
  await until("a note from max", () => lea.run(hasConfirmed));
  await lea.run((c) => c.report(conversation, [seqOf(texts[0])], "quoted", [texts[0]]));

  const deleted = await lea.run(async (c) => (await c.createGroup("deleted", ["max"], { encrypted: true })).id);
  await say(lea, deleted, "purged with its group log");
  await call("", `DELETE /v1/admin/conversations/${deleted}`);

  const printed = await chat("kim", "discarded", ["/to vault", "/history", "/backup on", "/yes"]);
  const codes = { kim: recoveryCodeIn(printed), lea: await lea.run((c) => c.encryption.enableBackup()) };
  await lea.run((c) => c.logOut());
  await max.close();
  await call("", "DELETE /v1/admin/users/max?messages=true");
  return { conversation, texts, codes };
}

function recoveryCodeIn(printed) {
  const code = /^\* recovery code: (.+)$/m.exec(printed);
  if (!code) throw new Error(`parley chat printed no recovery code:\n${printed}`);
  return code[1];
}
