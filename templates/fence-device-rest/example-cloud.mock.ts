// A mock of the provider's API. The test calls it directly; `npm run mock -- [PORT] [SERVER...]` serves it on 127.0.0.1.
// It switches nothing real.

import { createServer } from "node:http";
import { text } from "node:stream/consumers";
import { fileURLToPath } from "node:url";

export const TOKEN = "mock-token";

interface ApiRequest {
  readonly method?: string | undefined;
  readonly headers?: { readonly authorization?: string | undefined };
  readonly body?: string;
}

export function createMock(names: readonly string[]) {
  const servers = names.map((name, index) => ({ id: `srv-${index + 1}`, name, status: "running" }));
  const json = (status: number, value: unknown) => ({ status, text: JSON.stringify(value) });

  function answer(path: string, { method = "GET", headers, body = "" }: ApiRequest) {
    if (headers?.authorization !== `Bearer ${TOKEN}`) return json(401, { error: "invalid token" });
    if (method === "GET" && path === "/v1/servers") return json(200, servers);
    const server = servers.find(({ id }) => path === `/v1/servers/${id}/power`);
    if (method !== "POST" || server === undefined) return json(404, { error: "not found" });
    const state = /"state":\s*"(on|off)"/.exec(body)?.[1];
    if (state === undefined) return json(400, { error: "state must be on or off" });
    server.status = state === "on" ? "running" : "off";
    return json(202, server);
  }

  return { servers, answer };
}

function serve(port: number, names: readonly string[]): void {
  const mock = createMock(names);
  const server = createServer(async (request, response) => {
    const { method, url = "", headers } = request;
    const answer = mock.answer(url, { method, headers, body: await text(request).catch(() => "") });
    console.log(`${method} ${url} ${answer.status} ${answer.text}`);
    response.writeHead(answer.status, { "content-type": "application/json" }).end(answer.text);
  });
  server.listen(port, "127.0.0.1", () => {
    const address = server.address();
    const bound = typeof address === "object" ? address?.port : port;
    console.log(`Serving ${names.join(", ")} at http://127.0.0.1:${bound} with the token ${TOKEN}`);
  });
}

const [, program, port = "8700", ...names] = process.argv;
if (program === fileURLToPath(import.meta.url)) serve(Number(port), names.length > 0 ? names : ["n1", "n2", "n3"]);
