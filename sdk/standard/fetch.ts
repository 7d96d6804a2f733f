// The global `fetch`, over `ctx.http`. Each redirect is a new request, so the host checks it against the grants.

import type { HttpResponse, TlsOptions } from "../mod.ts";
import { type Call, currentCall } from "./call.ts";
import { unsupported } from "./errors.ts";
import { endToEndHeaders } from "./http/headers.ts";
import { checkHttpProtocols, FETCH } from "./http/option-tables.ts";
import { checkOptions } from "./options.ts";

/** Standard options, and how the server is to be verified. */
export interface FetchInit extends RequestInit {
  readonly tls?: TlsOptions;
}

/** One request in a chain of redirects. */
interface Hop {
  readonly url: URL;
  readonly method: string;
  readonly headers: Headers;
  readonly body: Uint8Array | AsyncIterable<Uint8Array> | undefined;
}

const MAX_REDIRECTS = 20;
const REDIRECTS: ReadonlySet<number> = new Set([301, 302, 303, 307, 308]);
const WITHOUT_BODY: ReadonlySet<number> = new Set([204, 205, 304]);
const CREDENTIAL_HEADERS = ["authorization", "proxy-authorization", "cookie", "host"];
const BODY_HEADERS = ["content-encoding", "content-language", "content-location", "content-type", "content-length"];
/**
 * The format of DecompressionStream for each content coding. DecompressionStream is used because, unlike node:zlib, it
 * costs no memory in a plugin that does not need it.
 */
const FORMATS: ReadonlyMap<string, string> = new Map([
  ["gzip", "gzip"],
  ["x-gzip", "gzip"],
  ["deflate", "deflate"],
  ["br", "brotli"],
]);

export async function fetch(input: string | URL | Request, init?: FetchInit): Promise<Response> {
  const call = currentCall("fetch");
  checkOptions("fetch", FETCH, init);
  checkHttpProtocols(init?.tls?.alpn);

  const request = new Request(input, init);
  const { signal } = request;
  signal.throwIfAborted();
  let hop = await firstHop(request, init);
  const { origin } = hop.url;
  for (let redirects = 0; ; redirects += 1) {
    // A client certificate or relaxed verification applies only to the original server.
    const response = await send(call, hop, signal, hop.url.origin === origin ? init?.tls : undefined);
    const location = response.headers.find(([name]) => name === "location")?.[1];
    if (!REDIRECTS.has(response.status) || location === undefined || request.redirect === "manual") {
      return withUrl(toResponse(call, response, hop, signal), hop.url, redirects > 0);
    }

    await response.close();
    if (request.redirect === "error") throw new TypeError(`fetch failed: ${hop.url.href} redirects to ${location}.`);
    if (redirects === MAX_REDIRECTS) throw new TypeError(`fetch failed: more than ${MAX_REDIRECTS} redirects.`);
    hop = nextHop(hop, response.status, location);
  }
}

async function firstHop(request: Request, init: FetchInit | undefined): Promise<Hop> {
  const headers = new Headers(request.headers);
  if (!headers.has("accept")) headers.set("accept", "*/*");
  if (!headers.has("user-agent")) headers.set("user-agent", "systole");
  const isStream = typeof init?.body === "object" && init.body !== null && Symbol.asyncIterator in init.body;
  let body: Hop["body"];
  if (request.body !== null) body = isStream ? request.body : new Uint8Array(await request.arrayBuffer());
  const url = new URL(request.url);
  url.hash = "";
  return { url, method: request.method, headers, body };
}

function nextHop(hop: Hop, status: number, location: string): Hop {
  if (!URL.canParse(location, hop.url.href))
    throw new TypeError(`fetch failed: the redirect ${location} is not a URL.`);
  const url = new URL(location, hop.url);
  url.hash = "";
  const headers = new Headers(hop.headers);
  if (url.origin !== hop.url.origin) for (const name of CREDENTIAL_HEADERS) headers.delete(name);
  const becomesGet = status === 303 ? hop.method !== "HEAD" : status <= 302 && hop.method === "POST";
  if (becomesGet) {
    for (const name of BODY_HEADERS) headers.delete(name);
    return { url, method: "GET", headers, body: undefined };
  }
  if (hop.body !== undefined && !(hop.body instanceof Uint8Array)) {
    throw new TypeError(`fetch failed: a streamed body cannot be sent again to ${url.href}.`);
  }
  return { ...hop, url, headers };
}

async function send(call: Call, hop: Hop, signal: AbortSignal, tls: TlsOptions | undefined): Promise<HttpResponse> {
  const { url, method, body } = hop;
  const options = { method, headers: endToEndHeaders([...hop.headers]), signal };
  try {
    return await call.context.http.request(url.href, { ...options, ...(body && { body }), ...(tls && { tls }) });
  } catch (error) {
    throw failure(call, error, signal);
  }
}

function failure(call: Call, error: unknown, signal: AbortSignal): unknown {
  if (signal.aborted) return signal.reason;
  const cause = call.networkError(error);
  return new TypeError(`fetch failed: ${cause.message}`, { cause });
}

function toResponse(call: Call, response: HttpResponse, hop: Hop, signal: AbortSignal): Response {
  const headers = new Headers(response.headers.map(([name, value]): [string, string] => [name, value]));
  const init = { status: response.status, statusText: response.statusText, headers };
  const close = (): Promise<void> => response.close().catch(() => undefined);
  if (hop.method === "HEAD" || WITHOUT_BODY.has(response.status)) {
    void close();
    return new Response(null, init);
  }
  const body = new ReadableStream<Uint8Array>({
    async pull(controller) {
      const bytes = await response.read().catch((error: unknown) => Promise.reject(failure(call, error, signal)));
      if (bytes === undefined) controller.close();
      else controller.enqueue(bytes);
    },
    cancel: close,
  });
  return new Response(decompressed(body, headers.get("content-encoding") ?? ""), init);
}

/** With an unknown coding, the body stays as it is. */
function decompressed(body: ReadableStream<Uint8Array>, encoding: string): ReadableStream<Uint8Array> {
  const formats = encoding.split(",").map((coding) => FORMATS.get(coding.trim().toLowerCase()));
  if (formats.includes(undefined)) return body;

  try {
    return formats.reduceRight(
      (stream, format) => stream.pipeThrough(Reflect.construct(DecompressionStream, [format])),
      body,
    );
  } catch {
    const error = unsupported("Brotli in fetch", "Without Deno it needs Node.js 24. Use node:https and node:zlib.");
    return new ReadableStream({ start: (controller) => controller.error(error) });
  }
}

/** Adds `url`, `redirected` and `type`, which a constructed Response lacks, to the response and to its clones. */
function withUrl(response: Response, url: URL, redirected: boolean): Response {
  const clone = (): Response => withUrl(Response.prototype.clone.call(response), url, redirected);
  return Object.defineProperties(response, {
    type: { value: "basic" },
    url: { value: url.href },
    redirected: { value: redirected },
    clone: { value: clone },
  });
}
