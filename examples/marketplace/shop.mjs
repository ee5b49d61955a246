import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import { buffer } from "node:stream/consumers";
import { Parley, signToken, verifyWebhook } from "@parleychat/server";

const parley = new Parley({ url: "http://127.0.0.1:8080", key: process.env.PARLEY_KEY });
console.log(await signToken(readFileSync("data/dev.key"), "ann"));
const users = Object.entries({ ann: "Ann", bob: "Bob" }).map(([user, name]) => ({ user, name }));
const chat = await parley.createConversationAs({ kind: "group", title: "Order 123", external_id: "order-123", users });
const pdf = { name: "invoice.pdf", type: "application/pdf", content: readFileSync("invoice.pdf") };
const notice = { from: "shop", notice: true, text: "Shop: your invoice", card: { type: "shop.order", status: "paid" } };
const { seq } = await parley.sendFile("external:order-123", pdf, notice);

createServer(async (request, response) => {
  try {
    for (const { subject, data } of await verifyWebhook(process.env.WEBHOOK_SECRET, await buffer(request), request.headers)) {
      if (subject !== chat.id || data.actor?.user !== "ann" || data.text !== "Received") continue;
      await parley.editAnyMessage(chat.id, seq, { card: { type: "shop.order", status: "delivered" } });
      await parley.setControls(chat.id, { frozen: true });
    }
    response.writeHead(204).end();
  } catch (error) {
    response.writeHead(error.code === "bad_signature" ? 401 : 500).end(() => console.error(error));
  }
}).listen(3000, "127.0.0.1");
