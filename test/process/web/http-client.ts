// Runs the real `systole web`, and talks to it as a browser would. Unlike fetch, it can send any Host header.

import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { request as httpRequest, type IncomingMessage } from "node:http";
import { request as httpsRequest } from "node:https";
import { buffer } from "node:stream/consumers";
import { eventually } from "../../eventually.ts";
import { PROGRAM, WAIT_MS } from "../../lab/cluster.ts";

export type Headers = Readonly<Record<string, string>>;

/** Runs a command that ends by itself, with --json. */
export function systole(...words: readonly string[]) {
  const options = { encoding: "utf8", timeout: WAIT_MS, killSignal: "SIGKILL" } as const;
  const { status, stdout } = spawnSync(process.execPath, [PROGRAM, ...words, "--json"], options);
  return { status, ...JSON.parse(stdout) };
}

/** `cleanup` is the test's `after`. A later --listen replaces the default. */
export async function spawnWeb(cleanup: (stop: () => unknown) => void, ...flags: readonly string[]) {
  // The server lowers its priority. In a session of its own, Linux does not let the other tests starve it.
  const child = spawn(process.execPath, [PROGRAM, "web", "--json", "--listen", "127.0.0.1:0", ...flags], {
    detached: true,
  });
  cleanup(() => child.kill("SIGKILL"));
  const output = { out: "", err: "" };
  child.stdout.on("data", (text) => (output.out += text));
  child.stderr.on("data", (text) => (output.err += text));
  await eventually(() => output.out.endsWith("\n") || child.exitCode !== null, "the console starts");
  const { url, link }: { url: string; link?: string } = JSON.parse(output.out);
  assert.ok(url, output.out);
  return { child, output, url, link, token: link?.split("#token=")[1] ?? "" };
}

export interface Sent {
  readonly headers?: Headers;
  /** Makes it a POST. A string is sent as it is. */
  readonly body?: unknown;
  readonly method?: string;
  /** The certificate to trust. */
  readonly ca?: string;
  readonly localAddress?: string;
}

/** Resolves with the head of the response. */
export async function open(
  url: string,
  { headers, body, method, ca, localAddress }: Sent = {},
): Promise<IncomingMessage> {
  const request = (url.startsWith("https:") ? httpsRequest : httpRequest)(url, {
    method: method ?? (body === undefined ? "GET" : "POST"),
    headers: { ...(body !== undefined && { "content-type": "application/json" }), ...headers },
    agent: false,
    localAddress,
    ...(ca && { ca, servername: "localhost" }),
  });
  request.end(typeof body === "string" ? body : JSON.stringify(body));
  const [response] = await once(request, "response");
  // The server may close the connection before it has read a body that it refuses.
  request.on("error", () => {});
  return response;
}

export async function send(url: string, sent: Sent = {}) {
  const response = await open(url, sent);
  const bytes = await buffer(response);
  const { statusCode: status, headers } = response;
  const json = bytes.length > 0 && headers["content-type"]?.includes("json") ? JSON.parse(`${bytes}`) : undefined;
  return { status, headers, bytes, json, outcome: [status, json?.code] };
}

/** The headers of a logged-in page. */
export async function logIn(url: string, token: string, sent: Sent = {}) {
  const { status, headers, json } = await send(`${url}/api/login`, { ...sent, body: { token } });
  assert.equal(status, 200, json?.message);
  const cookie = headers["set-cookie"]?.[0]?.split(";")[0] ?? "";
  return { ...sent.headers, cookie, "systole-change-key": json.changeKey };
}

/** Collects the feed until the server ends it. */
export async function openFeed(url: string, headers: Headers) {
  const response = await open(`${url}/api/feed`, { headers });
  assert.equal(response.statusCode, 200);
  const feed = { text: "", ended: false };
  response.on("data", (text) => (feed.text += text));
  response.on("error", () => {});
  response.on("close", () => (feed.ended = true));
  return feed;
}
