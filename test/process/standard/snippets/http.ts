// Snippets for node:http.

import { once } from "node:events";
import http, { type ClientRequest, type IncomingMessage, type RequestOptions } from "node:http";
import net from "node:net";
import { json, text } from "node:stream/consumers";
import { failureOf, pick, type Snippets, unsupported, type World } from "./snippet.ts";

const host = "127.0.0.1";

async function responseTo(request: ClientRequest): Promise<IncomingMessage> {
  const [response] = await once(request, "response");
  return response;
}

function get({ httpPort }: World, options: RequestOptions = {}): Promise<IncomingMessage> {
  return responseTo(http.get({ host, port: httpPort, agent: false, ...options }));
}

/** What the server saw, without the header that tells whether the connection is kept. */
async function seen(response: Promise<IncomingMessage>): Promise<unknown> {
  const request = await json(await response);
  const { connection: _, ...headers } = Object(Reflect.get(Object(request), "headersDistinct"));
  return { ...pick(request, "method", "url", "body", "from"), headers };
}

const withAgent = (world: World, options: http.AgentOptions) => seen(get(world, { agent: new http.Agent(options) }));

export const HTTP: Snippets = {
  "request get ClientRequest: protocol host hostname port path method auth headers": async ({ httpPort: port }) => {
    const options = {
      protocol: "http:",
      host: "unused",
      hostname: host,
      port,
      path: "/a?b=c",
      method: "put",
      auth: "u:p",
    };
    const headers = { "x-one": 1, "x-list": ["a", "b"], cookie: ["c=1", "d=2"] };
    return [
      await seen(responseTo(http.request({ ...options, headers }).end("body"))),
      await seen(responseTo(new http.ClientRequest(`http://${host}:${port}/direct`).appendHeader("x-a", "1").end())),
    ];
  },
  "headers as a flat list": (world) =>
    seen(get(world, { headers: ["Host", `${host}:${world.httpPort}`, "X-A", "1", "X-A", "2"] })),
  "a path that is not normalized": unsupported((world) => get(world, { path: "/a/../b" })),
  "request get ClientRequest: defaultPort": async (world) =>
    (await get(world, { port: null, defaultPort: world.httpPort })).resume().statusCode,
  "request get ClientRequest: socketPath": (world) => seen(get(world, { socketPath: world.httpSocketPath })),
  "request get ClientRequest: uniqueHeaders": (world) =>
    seen(get(world, { headers: { "x-list": ["a", "b"] }, uniqueHeaders: ["X-List"] })),
  "request get ClientRequest Agent: localAddress family": async (world) => [
    await seen(get(world, { host: "localhost", localAddress: "127.0.0.7", family: 4 })),
    await withAgent(world, { localAddress: "127.0.0.8", family: 4 }),
    await get(world, { host: "localhost", family: 6 }).then(String, () => "not over IPv6"),
  ],
  "request get ClientRequest: agent _defaultAgent": (world) =>
    seen(get(world, { agent: undefined, _defaultAgent: new http.Agent({ localAddress: "127.0.0.9" }) })),
  "the options of the global agent": async (world) => {
    const before = http.globalAgent;
    http.globalAgent = new http.Agent({ localAddress: "127.0.0.9" });
    return await seen(get(world, { agent: undefined })).finally(() => Object.assign(http, { globalAgent: before }));
  },
  "request get ClientRequest: signal": (world) =>
    failureOf(() => get(world, { path: "/silent", signal: AbortSignal.timeout(10) }), "name"),
  "request get ClientRequest Agent: timeout": ({ httpPort: port }) =>
    Promise.all(
      [{ timeout: 10 }, { agent: new http.Agent({ timeout: 10 }) }].map((options) => {
        const request = http.get({ host, port, path: "/silent", ...options });
        return failureOf(() => responseTo(request.on("timeout", () => request.destroy())));
      }),
    ),
  "request get ClientRequest: maxHeaderSize": (world) => failureOf(() => get(world, { maxHeaderSize: 20 })),
  "request get ClientRequest: joinDuplicateHeaders": async (world) =>
    (await get(world, { path: "/headers", joinDuplicateHeaders: true })).resume().headers.etag,
  "request get ClientRequest: insecureHTTPParser": unsupported((world) => get(world, { insecureHTTPParser: true })),
  "request get ClientRequest: setHost": unsupported((world) => get(world, { setHost: false })),
  "request get ClientRequest: createConnection": unsupported((world) =>
    get(world, { createConnection: () => net.connect(world.httpPort, host) }),
  ),
  "request get ClientRequest Agent: lookup": unsupported((world) => get(world, { lookup: () => undefined })),
  "request get ClientRequest Agent: localPort": unsupported((world) => withAgent(world, { localPort: 1_000 })),
  "request get ClientRequest Agent: hints": unsupported((world) => get(world, { hints: 8 })),

  "Agent: maxSockets maxTotalSockets": async (world) => {
    const counts: string[][] = [];
    for (const agent of [new http.Agent({ maxSockets: 1 }), new http.Agent({ maxTotalSockets: 1 })])
      counts.push(await Promise.all([1, 2, 3].map(async () => text(await get(world, { path: "/count", agent })))));
    return counts;
  },
  "Agent: keepAlive keepAliveMsecs keepAliveInitialDelay maxFreeSockets scheduling noDelay": (world) =>
    withAgent(world, {
      keepAlive: true,
      keepAliveMsecs: 5,
      keepAliveInitialDelay: 5,
      maxFreeSockets: 1,
      scheduling: "fifo",
      noDelay: true,
    }),
  "Agent: autoSelectFamily autoSelectFamilyAttemptTimeout": (world) =>
    withAgent(world, { autoSelectFamily: true, autoSelectFamilyAttemptTimeout: 5_000 }),
  "Agent: host": unsupported((world) => withAgent(world, { host: "localhost" })),
  "Agent: port": unsupported((world) => withAgent(world, { port: world.closedPort })),
  "Agent: onread": unsupported((world) =>
    withAgent(world, { onread: { buffer: new Uint8Array(1), callback: () => true } }),
  ),
  "an agent that connects": unsupported((world) =>
    get(world, {
      agent: Object.assign(new http.Agent(), { createConnection: () => net.connect(world.httpPort, host) }),
    }),
  ),
  "Agent: freeSockets requests sockets maxFreeSockets maxSockets maxTotalSockets (fields)": () => {
    const agent = new http.Agent({ maxSockets: 2, maxTotalSockets: 3 });
    return pick(agent, "freeSockets", "requests", "sockets", "maxFreeSockets", "maxSockets", "maxTotalSockets");
  },

  "ClientRequest: aborted host maxHeadersCount method path protocol reusedSocket (fields)": async ({ httpPort }) => {
    const request = http.get(`http://${host}:${httpPort}/a`, { agent: false });
    await text(await responseTo(request));
    return pick(request, "aborted", "host", "maxHeadersCount", "method", "path", "protocol", "reusedSocket");
  },
  "IncomingMessage: statusCode statusMessage headers headersDistinct rawHeaders method url": async (world) => {
    const response = (await get(world, { path: "/headers" })).resume();
    const names = ["x-twice", "etag", "set-cookie"];
    return [
      pick(response, "statusCode", "statusMessage", "method", "url"),
      [pick(response.headers, ...names), pick(response.headersDistinct, ...names), response.rawHeaders.slice(0, 8)],
    ];
  },
  "IncomingMessage: httpVersion httpVersionMajor httpVersionMinor": async (world) =>
    pick((await get(world, { path: "/old" })).resume(), "httpVersion", "httpVersionMajor", "httpVersionMinor"),
  "IncomingMessage: socket connection": async (world) => {
    const { socket, connection } = (await get(world)).resume();
    return [pick(socket, "remoteAddress", "remotePort", "localAddress"), socket === connection];
  },
  "IncomingMessage: aborted complete trailers trailersDistinct rawTrailers": async (world) => {
    const response = await get(world);
    await text(response);
    return pick(response, "aborted", "complete", "trailers", "trailersDistinct", "rawTrailers");
  },
  "trailers that were sent": unsupported(async (world) => {
    const response = await get(world, { path: "/trailers" });
    await text(response);
    return response.trailers;
  }),
};
