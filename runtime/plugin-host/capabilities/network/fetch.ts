// `ctx.fetch`: one HTTP request with a bounded, buffered response. Redirects are not followed, so that each URL is
// checked. Connections are not reused, because the server may have changed by the next monitor.

import { type LookupFunction, Socket } from "node:net";
import { addAbortSignal } from "node:stream";
import { TLSSocket } from "node:tls";
import { AgentError } from "../../../../sdk/errors.ts";
import { normalizeHost } from "../../../../sdk/grants/normalize.ts";
import { proxyRequest, proxyUrl } from "../../../../sdk/grants/requests.ts";
import type { FetchOptions, FetchResult, TlsOptions } from "../../../../sdk/mod.ts";
import { given } from "../../../kernel/objects.ts";
import { unlessAborted, withDeadline } from "../../../os/deadline.ts";
import { PluginError } from "../../plugin-error.ts";
import type { Grants } from "../grants.ts";
import { grantsForUrl, resolveGranted } from "./names.ts";
import { networkFailure } from "./network-failure.ts";
import { openTunnel } from "./proxy.ts";
import { legacyFailure, pinFailure, serverNameIndication, tlsConnection } from "./tls.ts";

const BODY_LIMIT_BYTES = 1024 * 1024;
/** The timeout of a request without `timeoutMs`. The operation's own timeout usually ends a request first. */
const DEFAULT_TIMEOUT_MS = 30_000;
const DEFAULT_PORTS: Readonly<Record<string, number>> = { "http:": 80, "https:": 443 };

type Http = typeof import("./http.ts");
type Dispatcher = InstanceType<Http["Agent"]>;

const AGENT_OPTIONS = { pipelining: 0, maxHeaderSize: 64 * 1024 };

let http: Promise<Http> | undefined;
/** The dispatcher that all direct requests to IP addresses without TLS share. */
let plain: Dispatcher | undefined;

/** Loads undici, which takes longer than a request. The host calls this ahead of the first request. */
export async function warmFetch(): Promise<Http> {
  http ??= import("./http.ts");
  const loaded = await http;
  plain ??= new loaded.Agent(AGENT_OPTIONS);
  return loaded;
}

function plainHeaders(headers: Readonly<Record<string, string | string[] | undefined>>): Record<string, string> {
  const result: Record<string, string> = {};
  for (const [name, value] of Object.entries(headers)) {
    if (value !== undefined) result[name.toLowerCase()] = Array.isArray(value) ? value.join(", ") : value;
  }
  return result;
}

function portOf({ port, protocol }: URL): number {
  return port === "" ? (DEFAULT_PORTS[protocol] ?? 0) : Number(port);
}

/**
 * A dispatcher for one request. It connects to the checked address or uses the tunnel, and applies the TLS options.
 * `grants`: from `grantsForUrl`.
 */
function createAgent(
  { Agent, buildConnector }: Http,
  url: URL,
  tls: TlsOptions | undefined,
  grants: Grants,
  tunnel?: Socket,
): Dispatcher {
  const lookup: LookupFunction = (hostname, options, done) => {
    resolveGranted(hostname, portOf(url), grants).then(
      (found) => {
        const [first] = found;
        if (options.all === true) done(null, [...found]);
        else done(null, first?.address ?? "", first?.family);
      },
      (error: Error) => done(error, ""),
    );
  };

  const connect = buildConnector({ ...(url.protocol === "https:" && tlsConnection(grants, tls)), lookup });
  let isTunnelUsed = false;
  return new Agent({
    ...AGENT_OPTIONS,
    connect(options, done) {
      // undici connects again if a socket closes before the request is sent. With the same tunnel, that would never
      // end.
      if (isTunnelUsed) return queueMicrotask(() => done(new Error("the proxy closed the tunnel"), null));
      isTunnelUsed = tunnel !== undefined;
      if (tunnel !== undefined && url.protocol === "http:") return queueMicrotask(() => done(null, tunnel));

      const overrides = given({ servername: serverNameIndication(tls?.serverName), httpSocket: tunnel });
      connect({ ...options, ...overrides }, (...[error, socket]) => {
        if (!(socket instanceof Socket)) {
          done(legacyFailure(url.host, error, tls) ?? error ?? new Error("no connection"), null);
          return;
        }
        const failure = socket instanceof TLSSocket ? pinFailure(socket, tls, url.host) : undefined;
        if (failure === undefined) {
          done(null, socket);
          return;
        }
        socket.destroy();
        done(failure, null);
      });
    },
  });
}

function isAddress(url: URL): boolean {
  return url.hostname.startsWith("[") || /^[\d.]+$/.test(url.hostname);
}

/** The dispatcher for a request. All that is opened for it is closed when `ended` aborts. */
async function dispatcherFor(
  loaded: Http,
  url: URL,
  { tls, proxy }: FetchOptions,
  grants: Grants,
  ended: AbortSignal,
): Promise<Dispatcher | undefined> {
  if (proxy === undefined && url.protocol === "http:" && isAddress(url)) return plain;

  const untilEnd = (agent: Dispatcher): Dispatcher => {
    ended.addEventListener("abort", () => void agent.destroy().catch(() => undefined));
    return agent;
  };

  let tunnel: Socket | undefined;
  if (proxy !== undefined) {
    const server = proxyUrl(proxy);
    // undici would expect the name in the Host header, which is the target's.
    const serverName = normalizeHost(server.hostname);
    const agent = untilEnd(createAgent(loaded, server, { serverName }, grantsForUrl(grants, server, proxyRequest)));
    tunnel = addAbortSignal(ended, await openTunnel(agent, server, `${url.hostname}:${portOf(url)}`));
  }
  return untilEnd(createAgent(loaded, url, tls, grantsForUrl(grants, url), tunnel));
}

/**
 * Performs a request whose URL and proxy the caller has checked against the grants. `Fetch` in sdk/context.ts has the
 * errors.
 */
export async function fetchBuffered(
  address: string,
  options: FetchOptions,
  signal: AbortSignal,
  grants: Grants,
): Promise<FetchResult> {
  const loaded = await warmFetch();
  const url = new URL(address);
  const route = options.proxy === undefined ? "" : ` through the proxy ${proxyUrl(options.proxy).origin}`;
  const ending = new AbortController();
  const timeoutMs = options.timeoutMs ?? DEFAULT_TIMEOUT_MS;

  const sendRequest = async (limited: AbortSignal): Promise<FetchResult> => {
    try {
      const dispatcher = await unlessAborted(dispatcherFor(loaded, url, options, grants, ending.signal), limited);
      const request = loaded.request(url, {
        method: options.method ?? "GET",
        headers: { ...options.headers },
        body: options.body ?? null,
        signal: limited,
        ...given({ dispatcher }),
      });
      // undici ignores the signal while it connects, as to a server whose queue is full.
      const response = await unlessAborted(request, limited);
      return {
        status: response.statusCode,
        statusText: response.statusText,
        headers: plainHeaders(response.headers),
        text: await wholeText(response.body, address),
      };
    } catch (error) {
      if (signal.aborted) throw signal.reason;
      if (error instanceof AgentError || error instanceof PluginError) throw error;
      if (limited.aborted)
        throw new AgentError("generic", `${address} did not answer${route} within ${timeoutMs} ms.`, {
          systemCode: "ETIMEDOUT",
        });
      throw networkFailure(address, error);
    }
  };

  try {
    return await withDeadline(timeoutMs, sendRequest, signal);
  } finally {
    ending.abort();
  }
}

async function wholeText(body: AsyncIterable<unknown>, address: string): Promise<string> {
  const chunks: Buffer[] = [];
  let size = 0;
  for await (const chunk of body) {
    if (!(chunk instanceof Uint8Array)) continue;
    size += chunk.length;
    if (size > BODY_LIMIT_BYTES)
      throw new AgentError("generic", `${address} answered with more than ${BODY_LIMIT_BYTES} bytes.`, {
        systemCode: "EFBIG",
      });
    chunks.push(Buffer.from(chunk));
  }
  return Buffer.concat(chunks).toString("utf8");
}
