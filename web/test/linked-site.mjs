// The only web page that the tests preview. Parley uses this loopback server as its proxy, so it resolves and dials nothing else.
import { once } from "node:events";
import { createServer } from "node:http";

export const pageTitle = "The lake trail in six stages";

const html = `<!doctype html><head><meta charset="utf-8"><meta property="og:title" content="${pageTitle}">
<meta property="og:description" content="Maps, huts and water stops for a long weekend around the lake.">
<meta property="og:image" content="/lake.jpg"></head>`;

/** Starts the site. `flags` are for `parley serve`, and `requests` lists the URLs that it was asked for. */
export async function startLinkedSite(jpeg) {
  const requests = [];
  const http = createServer(({ url }, response) => {
    requests.push(url);
    if (url.endsWith(".jpg")) response.writeHead(200, { "Content-Type": "image/jpeg" }).end(jpeg);
    else response.writeHead(200, { "Content-Type": "text/html" }).end(html);
  });
  await once(http.listen(0, "127.0.0.1"), "listening");
  return {
    requests,
    flags: ["--link-previews", "--link-proxy", `http://127.0.0.1:${http.address().port}`],
    stop: () => http.close().closeAllConnections(),
  };
}
