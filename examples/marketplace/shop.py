import os
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path

from parley_server import Attachment, Parley, sign_token, types, verify_webhook

parley = Parley("http://127.0.0.1:8080", os.environ["PARLEY_KEY"])
print(sign_token(Path("data/dev.key").read_text(), "ann"), flush=True)
users: list[types.NewUser] = [{"user": "ann", "name": "Ann"}, {"user": "bob", "name": "Bob"}]
chat = parley.create_conversation_as(kind="group", title="Order 123", external_id="order-123", users=users)["id"]
pdf = Attachment("invoice.pdf", "application/pdf", Path("invoice.pdf").read_bytes())
sent = parley.send_file(chat, pdf, from_="shop", notice=True, text="Shop: your invoice", card={"type": "shop.order", "status": "paid"})


class Webhook(BaseHTTPRequestHandler):
    def do_POST(self) -> None:  # an exception, as for a bad signature, closes the connection
        for event in verify_webhook(os.environ["WEBHOOK_SECRET"], self.rfile.read(int(self.headers["Content-Length"])), self.headers):
            if event.get("subject") == chat and event["data"].get("text") == "Received" and event["data"]["actor"].get("user") == "ann":
                parley.edit_any_message(chat, sent["seq"], card={"type": "shop.order", "status": "delivered"})
                parley.set_controls(chat, frozen=True)
        self.send_response(204)
        self.end_headers()


HTTPServer(("127.0.0.1", 3000), Webhook).serve_forever()
