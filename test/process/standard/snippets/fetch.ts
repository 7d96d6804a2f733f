// Snippets for the global fetch.

import { failureOf, pick, type Snippets, unsupported, type World } from "./snippet.ts";

function send({ httpPort }: World, path: string, init?: RequestInit): Promise<Response> {
  return fetch(`http://127.0.0.1:${httpPort}${path}`, init);
}

async function seen(world: World, init: RequestInit): Promise<unknown> {
  const request = Object(await (await send(world, "/", init)).json());
  return [pick(request, "method", "body"), pick(request.headers, "x-a", "content-type", "content-length", "referer")];
}

export const FETCH: Snippets = {
  "RequestInit: method headers body": (world) =>
    Promise.all(
      ["text", new URLSearchParams({ a: "b c" }), new Uint8Array([65]), null].map((body) =>
        seen(world, { method: "post", headers: { "X-A": "1" }, body }),
      ),
    ),
  "RequestInit: duplex": (world) =>
    seen(world, { method: "PUT", body: new Blob(["streamed"]).stream(), duplex: "half" }),
  "RequestInit: redirect": async (world) => [
    pick(await send(world, "/redirect", { redirect: "follow" }), "status", "url", "redirected"),
    pick(await send(world, "/redirect", { redirect: "manual" }), "status", "url", "redirected"),
    await failureOf(() => send(world, "/redirect", { redirect: "error" }), "name"),
  ],
  "RequestInit: signal": (world) =>
    failureOf(() => send(world, "/silent", { signal: AbortSignal.timeout(10) }), "name"),
  "RequestInit: credentials keepalive mode referrerPolicy window": (world) =>
    seen(world, { credentials: "include", keepalive: true, mode: "cors", referrerPolicy: "origin", window: null }),
  "RequestInit: integrity": unsupported((world) => send(world, "/", { integrity: "sha256-AAAA" })),
  "RequestInit: referrer": unsupported((world) => send(world, "/", { referrer: "http://127.0.0.1/" })),
  "RequestInit: dispatcher": unsupported((world) => send(world, "/", { dispatcher: Object({}) })),
  "Response: ok status statusText type url redirected headers body bodyUsed": async (world) => {
    const response = await send(world, "/headers");
    const { headers, body } = response;
    const fields = pick(response, "ok", "status", "statusText", "type", "url", "redirected", "bodyUsed");
    return [
      fields,
      headers.get("x-twice"),
      headers.getSetCookie(),
      body === null,
      await response.text(),
      response.bodyUsed,
    ];
  },
  "a refused connection": ({ closedPort }) =>
    fetch(`http://127.0.0.1:${closedPort}/`).catch((error) => [error.name, pick(error.cause, "code", "errno")]),
};
