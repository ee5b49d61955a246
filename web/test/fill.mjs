// Creates long histories over a raw WebSocket, which is much cheaper than typing them.

/** sendAll sends the texts from the device's user to a peer, and waits for every acknowledgement. */
export function sendAll(device, peer, texts) {
  return device.page.evaluate(
    ({ token, peer, texts }) =>
      new Promise((done, fail) => {
        const ws = new WebSocket(`ws://${location.host}/ws`, ["parley.v1.json", `parley.token.${token}`]);
        let stream,
          conversation,
          timer,
          sent = 0,
          answered = 0;
        const more = () => {
          // 60 messages every 50 ms stay below the session's rate limit
          const lines = [];
          while (sent < texts.length && sent - answered < 200 && lines.length < 60) {
            const text = texts[sent++];
            lines.push(JSON.stringify({ id: 10 + sent, send: { conversation, stream, number: sent, kind: "KIND_TEXT", text } }));
          }
          if (lines.length > 0) ws.send(`${lines.join("\n")}\n`);
        };
        ws.onclose = (e) => fail(new Error(`closed with ${e.code}`));
        ws.onmessage = ({ data }) => {
          for (const line of data.trim().split("\n")) {
            const m = JSON.parse(line);
            if (m.welcome) {
              stream = m.welcome.stream;
              ws.send(`${JSON.stringify({ id: 1, create: { peer } })}\n`);
            } else if (m.error) fail(new Error(JSON.stringify(m)));
            else if (m.replyTo === 1) {
              conversation = m.state.conversation;
              timer = setInterval(more, 50);
            } else if (m.sent && ++answered === texts.length) {
              clearInterval(timer);
              ws.close();
              done();
            }
          }
        };
      }),
    { token: device.server.token(device.user), peer, texts },
  );
}
