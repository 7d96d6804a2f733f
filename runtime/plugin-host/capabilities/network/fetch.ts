// `ctx.fetch`: one HTTP request with a bounded, buffered response. Redirects are not followed, so that each URL is
// checked. Connections are not reused, because the server may have changed by the next monitor.

import type { ClientRequest, IncomingMessage } from "node:http";
import { isIP, type Socket } from "node:net";
import { addAbortSignal } from "node:stream";
import { AgentError } from "../../../../sdk/errors.ts";
import { normalizeHost } from "../../../../sdk/grants/normalize.ts";
import { proxyRequest, proxyUrl } from "../../../../sdk/grants/requests.ts";
import type { FetchOptions, FetchResult, TlsOptions } from "../../../../sdk/mod.ts";
import { unlessAborted, withDeadline } from "../../../os/deadline.ts";
import { systemCode } from "../../../os/errors.ts";
import { PluginError } from "../../plugin-error.ts";
import type { Grants } from "../grants.ts";
import { headerPairs, portOf, startRequest } from "./http.ts";
import { grantsForUrl } from "./names.ts";
import { networkFailure } from "./network-failure.ts";
import { openTunnel } from "./proxy.ts";
import { dialAnyAddress, handshake } from "./sockets.ts";

const BODY_LIMIT_BYTES = 1024 * 1024;
/** The timeout of a request without `timeoutMs`. The operation's own timeout usually ends a request first. */
const DEFAULT_TIMEOUT_MS = 30_000;
/** For the connection with its TLS handshake. It leaves a fence the time to try another device. */
const CONNECT_TIMEOUT_MS = 10_000;

/** The header fields that would change the framing or the protocol. */
const REFUSED_FIELDS = ["transfer-encoding", "keep-alive", "upgrade", "expect"];
const SET_BY_HOST = ["host", "connection", "content-length"];
const METHODS_WITHOUT_BODY = ["GET", "HEAD", "DELETE", "OPTIONS", "TRACE"];

/** The codes that begin with UND_ERR are those of undici. Stored plugins know the failures by them. */
function codedError(code: string): Error {
  return Object.assign(new Error(code), { code });
}

function translated(error: unknown): unknown {
  const code = systemCode(error);
  if (code === "ERR_INVALID_CHAR" || code === "ERR_INVALID_HTTP_TOKEN") return codedError("UND_ERR_INVALID_ARG");
  return code === "HPE_HEADER_OVERFLOW" ? codedError("UND_ERR_HEADERS_OVERFLOW") : error;
}

function requestHead(url: URL, { method: written = "GET", headers = {}, body = "" }: FetchOptions) {
  const method = written.toUpperCase();
  const pairs = Object.entries(headers);
  const named = (...names: string[]) => pairs.filter(([name]) => names.includes(name.toLowerCase()));
  if (method === "CONNECT" || named(...REFUSED_FIELDS).length > 0 || named("host").length > 1)
    throw codedError("UND_ERR_INVALID_ARG");

  const length = Buffer.byteLength(body);
  if (length > 0 && named("content-length").some(([, value]) => Number(value) !== length))
    throw codedError("UND_ERR_REQ_CONTENT_LENGTH_MISMATCH");

  const host = named("host")[0]?.[1] ?? url.host;
  const others = pairs.filter(([name]) => !SET_BY_HOST.includes(name.toLowerCase()));
  const fields = ["host", host, "connection", "close", ...others.flat()];
  if (length > 0 || !METHODS_WITHOUT_BODY.includes(method)) fields.push("content-length", `${length}`);
  return { method, path: url.pathname + url.search, fields, host };
}

interface Peer {
  readonly url: URL;
  /** What the certificate must name, unless `tls` says otherwise. */
  readonly name: string;
  readonly tls: TlsOptions;
  /** From `grantsForUrl`. */
  readonly grants: Grants;
}

/** Connects to the checked address, or uses the tunnel. The connection is closed when `ended` aborts. */
function connectTo({ url, name, tls, grants }: Peer, ended: AbortSignal, tunnel?: Socket): Promise<Socket> {
  const connect = async (signal: AbortSignal): Promise<Socket> => {
    try {
      const plain = tunnel ?? addAbortSignal(ended, await dialAnyAddress(grants, url.hostname, portOf(url), signal));
      if (url.protocol === "http:") return plain;
      return await handshake(grants, plain, name, { ...tls, alpn: ["http/1.1"] }, signal, url.host);
    } catch (error) {
      throw signal.aborted ? codedError("UND_ERR_CONNECT_TIMEOUT") : error;
    }
  };
  return withDeadline(CONNECT_TIMEOUT_MS, connect, ended);
}

/** `host`: the value of the Host header. A name there selects the certificate, too. */
async function openConnection(url: URL, host: string, options: FetchOptions, grants: Grants, ended: AbortSignal) {
  const { tls = {}, proxy } = options;
  const virtualHost = normalizeHost(host.replace(/:\d*$/, ""));
  const name = virtualHost !== "" && isIP(virtualHost) === 0 ? virtualHost : url.hostname;
  const target = { url, name, tls, grants: grantsForUrl(grants, url) };
  if (proxy === undefined) return await connectTo(target, ended);

  const server = proxyUrl(proxy);
  const peer = { url: server, name: server.hostname, tls: {}, grants: grantsForUrl(grants, server, proxyRequest) };
  const tunnel = await openTunnel(() => connectTo(peer, ended), server, `${url.hostname}:${portOf(url)}`);
  return await connectTo(target, ended, tunnel);
}

/** A health check takes `UND_ERR_SOCKET` for a full server, which drops a connection that it had meant to keep. */
function codeOfCut({ httpVersion, headers }: IncomingMessage): string {
  const isKeptAlive = httpVersion === "1.1" && headers.connection?.toLowerCase() !== "close";
  if (isKeptAlive) return "UND_ERR_SOCKET";
  return "content-length" in headers ? "UND_ERR_RES_CONTENT_LENGTH_MISMATCH" : "HPE_INVALID_EOF_STATE";
}

function exchange(request: ClientRequest, body: string, address: string): Promise<FetchResult> {
  return new Promise((resolve, reject) => {
    let incoming: IncomingMessage | undefined;
    let reset: Error | undefined;
    request.once("response", (response) => {
      incoming = response;
      wholeResponse(response, address).then(resolve, (error: unknown) =>
        reject(error instanceof AgentError ? error : (reset ?? codedError(codeOfCut(response)))),
      );
    });

    // A reset alone does not fail a response: some devices end one that has no length in that way. node:http also
    // reports an orderly close as a reset, but without a system call.
    request.on("error", (error) => {
      if (systemCode(error) !== "ECONNRESET") return incoming?.complete === true ? undefined : reject(error);
      if ("syscall" in error) reset = error;
    });
    request.once("close", () => (incoming === undefined ? reject(reset ?? codedError("UND_ERR_SOCKET")) : undefined));
    request.end(Buffer.from(body));
  });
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
  const url = new URL(address);
  const route = options.proxy === undefined ? "" : ` through the proxy ${proxyUrl(options.proxy).origin}`;
  const ending = new AbortController();
  const timeoutMs = options.timeoutMs ?? DEFAULT_TIMEOUT_MS;

  const send = async (): Promise<FetchResult> => {
    const head = requestHead(url, options);
    const connect = async () =>
      addAbortSignal(ending.signal, await openConnection(url, head.host, options, grants, ending.signal));
    return await exchange(await startRequest(connect, head), options.body ?? "", address);
  };

  const sendRequest = async (limited: AbortSignal): Promise<FetchResult> => {
    try {
      return await unlessAborted(send(), limited);
    } catch (error) {
      if (signal.aborted) throw signal.reason;
      if (error instanceof AgentError || error instanceof PluginError) throw error;
      if (limited.aborted)
        throw new AgentError("generic", `${address} did not answer${route} within ${timeoutMs} ms.`, {
          systemCode: "ETIMEDOUT",
        });
      throw networkFailure(address, translated(error));
    }
  };

  try {
    return await withDeadline(timeoutMs, sendRequest, signal);
  } finally {
    ending.abort();
  }
}

async function wholeResponse(response: IncomingMessage, address: string): Promise<FetchResult> {
  const chunks: Buffer[] = [];
  let size = 0;
  for await (const chunk of response) {
    if (!(chunk instanceof Uint8Array)) continue;
    size += chunk.length;
    if (size > BODY_LIMIT_BYTES)
      throw new AgentError("generic", `${address} answered with more than ${BODY_LIMIT_BYTES} bytes.`, {
        systemCode: "EFBIG",
      });
    chunks.push(Buffer.from(chunk));
  }

  const headers = new Map<string, string>();
  for (const [name, value] of headerPairs(response))
    headers.set(name, headers.has(name) ? `${headers.get(name)}, ${value}` : value);
  return {
    status: response.statusCode ?? 0,
    statusText: Buffer.from(response.statusMessage ?? "", "latin1").toString(),
    headers: Object.fromEntries(headers),
    text: Buffer.concat(chunks).toString(),
  };
}
