// One HTTP/1.1 request with streamed bodies, on a connection of its own. The host frames the message itself: a plugin
// cannot append a second request to a body, nor turn the connection into a raw socket, and so reach what its URL grant
// does not cover.

import type { ClientRequest, IncomingMessage } from "node:http";
import type { Socket } from "node:net";
import { TLSSocket } from "node:tls";
import { httpRequests, httpUrl } from "../../../../sdk/grants/requests.ts";
import {
  AgentError,
  type HttpDetails,
  type HttpRequestOptions,
  type HttpResponse,
  type TlsOptions,
} from "../../../../sdk/mod.ts";
import { given } from "../../../kernel/objects.ts";
import type { CallScope } from "../call-scope.ts";
import type { PathGrants } from "../grants.ts";
import { StreamReader } from "../stream-reader.ts";
import { headerPairs, portOf, startRequest } from "./http.ts";
import { grantsForUrl } from "./names.ts";
import { networkFailure } from "./network-failure.ts";
import { dialTcp, dialUnix, handshake } from "./sockets.ts";
import { tlsSession } from "./tls.ts";

/** The header fields about the connection and the framing, which only the host sets. */
const SET_BY_HOST = new Set(["host", "connection", "keep-alive", "content-length", "transfer-encoding", "expect"]);
const METHODS_WITH_BODY = new Set(["POST", "PUT", "PATCH"]);

function invalid(url: URL, why: string): AgentError {
  return new AgentError("arguments", `The request to ${url.origin} is refused: ${why}.`, { systemCode: "EINVAL" });
}

/** The method, the header fields as a flat list, and the length of the body if it is known. Throws AgentError. */
function requestHead(url: URL, { method: written = "GET", headers = [], body }: HttpRequestOptions) {
  const method = written.toUpperCase();
  const valuesOf = (field: string): string[] =>
    headers.filter(([name]) => name.toLowerCase() === field).map(([, value]) => value);
  if (method === "CONNECT" || valuesOf("upgrade").length > 0)
    throw invalid(url, "CONNECT and Upgrade need a socket. Use ctx.tcp.connect");

  const [host = url.host, ...moreHosts] = valuesOf("host");
  const [declared, ...moreLengths] = valuesOf("content-length");
  if (moreHosts.length + moreLengths.length > 0) throw invalid(url, "it repeats Host or Content-Length");

  const actual = body === undefined ? 0 : body instanceof Uint8Array ? body.length : undefined;
  if (declared !== undefined && (!/^\d{1,15}$/.test(declared) || Number(declared) !== (actual ?? Number(declared))))
    throw invalid(url, "Content-Length is not the length of its body");
  const lengthBytes = declared === undefined ? actual : Number(declared);

  const fields = ["Host", host, ...headers.filter(([name]) => !SET_BY_HOST.has(name.toLowerCase())).flat()];
  if (lengthBytes === undefined) fields.push("Transfer-Encoding", "chunked");
  else if (lengthBytes > 0 || declared !== undefined || METHODS_WITH_BODY.has(method))
    fields.push("Content-Length", `${lengthBytes}`);
  return { method, fields: [...fields, "Connection", "close"], lengthBytes };
}

async function connectTo(
  grants: PathGrants,
  url: URL,
  { socketPath, tls = {}, localAddress, family }: HttpRequestOptions,
  signal: AbortSignal,
): Promise<Socket> {
  const isSecure = url.protocol === "https:";
  const port = portOf(url);
  const socket = await (socketPath === undefined
    ? dialTcp(grantsForUrl(grants, url), { host: url.hostname, port, ...given({ localAddress, family }) }, signal)
    : dialUnix(grants, socketPath, signal));
  return isSecure ? await handshake(grants, socket, url.hostname, { ...tls, alpn: ["http/1.1"] }, signal) : socket;
}

async function sendBody(
  request: ClientRequest,
  url: URL,
  body: HttpRequestOptions["body"],
  lengthBytes: number | undefined,
): Promise<void> {
  let sentBytes = 0;
  let resume = (): void => undefined;
  request.on("drain", () => resume()).on("close", () => resume());

  // The server may answer before a streamed body has its first bytes.
  if (body !== undefined && !(body instanceof Uint8Array)) request.flushHeaders();
  for await (const chunk of body instanceof Uint8Array ? [body] : (body ?? [])) {
    if (request.destroyed) return;
    if (!(chunk instanceof Uint8Array)) throw invalid(url, "its body is not bytes");
    sentBytes += chunk.length;
    if (sentBytes > (lengthBytes ?? sentBytes)) throw invalid(url, "its body is longer than Content-Length");
    if (!request.write(chunk))
      await new Promise<void>((resolve) => {
        resume = resolve;
      });
  }

  if (request.destroyed) return;
  if (sentBytes < (lengthBytes ?? 0)) throw invalid(url, "its body is shorter than Content-Length");
  request.end();
}

function detailsOf({ httpVersion, rawHeaders, socket }: IncomingMessage, tls: TlsOptions): HttpDetails {
  const endpoint = (address?: string, port?: number) => (address && port ? { address, port } : undefined);
  return {
    version: httpVersion,
    headerNames: rawHeaders.filter((_, at) => at % 2 === 0),
    local: endpoint(socket.localAddress, socket.localPort),
    remote: endpoint(socket.remoteAddress, socket.remotePort),
    tls: socket instanceof TLSSocket ? tlsSession(socket, tls) : undefined,
  };
}

function responseHead(response: IncomingMessage, tls: TlsOptions = {}): Omit<HttpResponse, "read" | "close"> {
  const { statusCode: status = 0, statusMessage: statusText = "" } = response;
  return { status, statusText, headers: headerPairs(response), details: detailsOf(response, tls) };
}

function exchange(
  grants: PathGrants,
  scope: CallScope,
  address: string,
  options: HttpRequestOptions,
): Promise<HttpResponse> {
  return new Promise((resolve, reject) => {
    const url = httpUrl(address);
    const { method, fields, lengthBytes } = requestHead(url, options);
    const { signal, socketPath: peer = address } = options;
    signal?.throwIfAborted();

    const reader = new StreamReader();
    const closing = new AbortController();
    let socket: Socket | undefined;
    let request: ClientRequest | undefined;

    const disconnect = (): void => {
      signal?.removeEventListener("abort", onAbort);
      closing.abort();
      request?.destroy();
      socket?.destroy();
      release();
    };
    const abort = (reason?: unknown): void => {
      reject(reason);
      reader.abort(reason);
      disconnect();
    };
    const onAbort = (): void => abort(signal?.reason);
    const release = scope.add("fetch", abort);
    signal?.addEventListener("abort", onAbort);

    let incoming: IncomingMessage | undefined;
    const onResponse = (response: IncomingMessage): void => {
      incoming = response;
      reader.attach(response, (error) => networkFailure(peer, error, "broke off its response"));
      response.once("close", disconnect);
      resolve({ ...responseHead(response, options.tls), read: reader.read, close: async () => abort() });
    };
    const fail = (error: unknown): void => {
      if (!closing.signal.aborted) abort(networkFailure(peer, error));
    };

    const connect = async (): Promise<Socket> => {
      socket = await connectTo(grants, url, options, closing.signal);
      return socket;
    };
    const send = async (): Promise<void> => {
      request = await startRequest(connect, { method, path: url.pathname + url.search, fields });
      request.once("response", onResponse);
      // A complete response stays readable. Node would take one without a length for complete after a reset, too.
      request.on("error", (error) => (incoming?.complete === true ? undefined : fail(error)));
      request.once("close", () => (incoming !== undefined ? undefined : fail(new Error("it closed the connection"))));
      if (closing.signal.aborted) return disconnect();

      await sendBody(request, url, options.body, lengthBytes);
    };

    send().catch(fail);
  });
}

/** `ctx.http.request` under these grants. */
export async function requestHttp(
  grants: PathGrants,
  scope: CallScope,
  url: string,
  options: HttpRequestOptions = {},
): Promise<HttpResponse> {
  // Over a Unix socket the URL names no peer: the socket's path is checked instead.
  if (options.socketPath === undefined)
    for (const request of httpRequests(url, options.headers ?? [], options.tls)) {
      await grants.recall?.(request);
      grants.check(request);
    }
  return await exchange(grants, scope, url, options);
}
