// HTTP of the fake world: `fetch` and `http.request` over the same scripted URLs and origins.

import type { Fetch, FetchOptions, FetchResult } from "../context.ts";
import type { HeaderPairs, Http, HttpRequestOptions } from "../streams.ts";
import { type FakeGuard, FakePipe, systemFailure } from "./fake-pipe.ts";
import { unscripted } from "./unscripted.ts";

/** The handler of a scripted URL. The default response is 200 and empty. Throw to simulate an unreachable server. */
export type ScriptedFetch = (options: FetchOptions) => Partial<FetchResult>;

/** A request as a server receives it. */
export interface ReceivedRequest {
  readonly method: string;
  readonly url: URL;
  /** Names in lower case. */
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string;
}

/** The handler of all paths and queries of one server. It responds like a `ScriptedFetch`. */
export type ScriptedOrigin = (request: ReceivedRequest) => Partial<FetchResult>;

interface ScriptedHttp {
  readonly urls?: Readonly<Record<string, ScriptedFetch>>;
  readonly origins?: Readonly<Record<string, ScriptedOrigin>>;
}

/** Lower-cases the names, as a server does. */
function joinHeaders(pairs: HeaderPairs): Record<string, string> {
  const joined = new Map<string, string>();
  for (const [name, value] of pairs) {
    const before = joined.get(name.toLowerCase());
    joined.set(name.toLowerCase(), before === undefined ? value : `${before}, ${value}`);
  }
  return Object.fromEntries(joined);
}

async function bodyText(body: NonNullable<HttpRequestOptions["body"]>): Promise<string> {
  const chunks: Uint8Array[] = [];
  for await (const chunk of body instanceof Uint8Array ? [body] : body) chunks.push(chunk);
  return Buffer.concat(chunks).toString("utf8");
}

/** The standard `fetch` normalises its URL, so `http://h:80` and `http://h/` find the same script. */
function normalized(url: string): string {
  return URL.canParse(url) ? new URL(url).href : url;
}

function scriptOf({ urls = {}, origins = {} }: ScriptedHttp, address: string): ScriptedFetch | undefined {
  const exact = urls[address] ?? Object.entries(urls).find(([known]) => normalized(known) === normalized(address))?.[1];
  if (exact !== undefined || !URL.canParse(address)) return exact;

  const url = new URL(address);
  const server = Object.entries(origins).find(([known]) => normalized(known) === `${url.origin}/`)?.[1];
  if (server === undefined) return undefined;
  return ({ method = "GET", headers = {}, body = "" }) =>
    server({ method, url, headers: joinHeaders(Object.entries(headers)), body });
}

export function fakeHttp(world: ScriptedHttp, guard: FakeGuard): { readonly fetch: Fetch; readonly http: Http } {
  const fetch: Fetch = async (url, options = {}) => {
    await guard();
    const scripted = scriptOf(world, url);
    if (scripted === undefined) {
      // A query may hold a secret.
      const lack = `${url.replace(/\?.*/, "")} in \`urls\` or \`origins\``;
      throw unscripted(systemFailure(`${url} cannot be reached`, "ECONNREFUSED"), lack);
    }

    return { status: 200, headers: {}, text: "", ...scripted(options) };
  };

  const request: Http["request"] = async (url, { method = "GET", headers = [], body, tls, signal } = {}) => {
    signal?.throwIfAborted();
    const scripted = await fetch(url, {
      method,
      headers: joinHeaders(headers),
      ...(body === undefined ? {} : { body: await bodyText(body) }),
      ...(tls === undefined ? {} : { tls }),
    });

    const content = new FakePipe();
    content.finish(scripted.text);
    return {
      status: scripted.status,
      statusText: scripted.statusText ?? "",
      headers: Object.entries(scripted.headers).map(([name, value]) => [name.toLowerCase(), value]),
      async read() {
        signal?.throwIfAborted();
        return await content.read();
      },
      close: async () => void content.takeText(),
    };
  };

  return { fetch, http: { request } };
}
