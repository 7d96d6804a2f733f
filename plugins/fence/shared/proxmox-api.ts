// Client for the API of Proxmox VE. Any host of a cluster serves it, and forwards requests to the others.

import {
  AgentError,
  type BaseContext,
  Duration,
  type Fetch,
  type FetchOptions,
  type FetchResult,
  matchesSchema,
  parseJson,
  retryWhileBusy,
  Secret,
  type Static,
  type TSchema,
  Type,
  Words,
} from "systole/sdk";
import { fetchTrusted, originOf, ProxyUrl } from "./https.ts";

export const parameters = Type.Object({
  addresses: Words("IP addresses or host names of the hosts of one Proxmox VE cluster"),
  port: Type.Integer({ description: "HTTPS port of the API", default: 8006, minimum: 1, maximum: 65_535 }),
  username: Type.String({
    description: "ID of an API token, such as fencing@pve!systole, or a user, such as fencing@pve",
    pattern: "@",
  }),
  password: Secret("Secret of that token, or password of that user"),
  ca: Type.Optional(Type.String({ description: "Certificate authority in PEM, such as /etc/pve/pve-root-ca.pem has" })),
  fingerprints: Type.Optional(
    Words("SHA-256 fingerprints that pin the certificates of the hosts, in the order of their addresses"),
  ),
  proxy: ProxyUrl,
  answerTimeout: Duration("Timeout of each request", { defaultMs: 20_000 }),
});

export type Context = BaseContext<Static<typeof parameters>> & { readonly fetch: Fetch };

/** The timeout of the probe that finds responsive hosts. It decides only the order in which they are tried. */
const PROBE_TIMEOUT_MS = 2_000;
const QUOTED_CHARACTERS = 300;

const Ticket = Type.Object({
  ticket: Type.String(),
  CSRFPreventionToken: Type.String(),
  NeedTFA: Type.Optional(Type.Integer()),
});
const Members = Type.Array(Type.Object({ type: Type.String(), quorate: Type.Optional(Type.Integer()) }));

/** The API has refused a parameter. */
export class ParameterError extends AgentError {}

export class Api {
  readonly #address: string;
  readonly #ctx: Context;
  #credentials: Readonly<Record<string, string>> = {};

  constructor(address: string, ctx: Context) {
    this.#address = address;
    this.#ctx = ctx;
  }

  /** GETs the data of a path, or POSTs `form`. */
  async call<Schema extends TSchema>(path: string, schema: Schema, form?: Record<string, string>) {
    const post: FetchOptions = form === undefined ? {} : { method: "POST", body: `${new URLSearchParams(form)}` };
    const response = await this.#request(path, post);

    const body = parseJson(response.text);
    const data = matchesSchema(Type.Object({}), body) && "data" in body ? body.data : undefined;
    if (response.status === 200 && matchesSchema(schema, data)) return data;
    throw this.#failure(path, response);
  }

  async delete(path: string): Promise<void> {
    const response = await this.#request(path, { method: "DELETE" });
    if (response.status !== 200) throw this.#failure(path, response);
  }

  async #request(path: string, options: FetchOptions): Promise<FetchResult> {
    const send = () => retryWhileBusy(this.#ctx, () => this.#send(path, options));
    const response = await send();
    if (response.status !== 401 || !("cookie" in this.#credentials)) return response;

    // The ticket has expired.
    await this.logIn();
    return await send();
  }

  async logIn(): Promise<void> {
    const { username, password } = this.#ctx.params;
    const isToken = username.includes("!");
    this.#credentials = isToken ? { authorization: `PVEAPIToken=${username}=${password}` } : {};
    if (isToken) return;

    const { ticket, CSRFPreventionToken, NeedTFA } = await this.call("/access/ticket", Ticket, { username, password });
    if (NeedTFA === 1) throw new AgentError("not-configured", `${username} needs a second factor. Use an API token.`);
    this.#credentials = { cookie: `PVEAuthCookie=${ticket}`, csrfpreventiontoken: CSRFPreventionToken };
  }

  /**
   * A host without quorum has an outdated configuration: a guest that it reports as stopped may run on another host.
   */
  async requireQuorum(): Promise<void> {
    const members = await this.call("/cluster/status", Members);
    // A standalone host has no entry of this type.
    if (members.some(({ type, quorate }) => type === "cluster" && quorate !== 1))
      throw new AgentError("generic", `Proxmox VE at ${this.#address} has no quorum.`);
  }

  /** Whether the host responds quickly. This path needs no login. */
  async isResponsive(): Promise<boolean> {
    const response = await this.#send("/access/ticket", {}, PROBE_TIMEOUT_MS).catch(() => undefined);
    return response !== undefined;
  }

  #send(path: string, options: FetchOptions, timeoutMs = this.#ctx.params.answerTimeout): Promise<FetchResult> {
    const { addresses, port, ca, fingerprints, proxy } = this.#ctx.params;
    const url = `${originOf("https", this.#address, port)}/api2/json${path}`;
    const headers = { ...this.#credentials, "content-type": "application/x-www-form-urlencoded" };
    const fingerprint = fingerprints?.[addresses.indexOf(this.#address)];
    return fetchTrusted(this.#ctx.fetch, url, { ...options, headers, timeoutMs }, { ca, fingerprint, proxy });
  }

  #failure(path: string, { status, statusText = "" }: FetchResult): AgentError {
    const name = `Proxmox VE at ${this.#address}`;
    const { username } = this.#ctx.params;
    if (status === 200) return new AgentError("generic", `${name} sent an unexpected response to ${path}.`);
    if (status === 401) return new AgentError("not-configured", `${name} refuses ${username} or its password.`);

    // The reason is in the status line.
    const message = `${name} answered ${path} with ${status}: ${statusText.slice(0, QUOTED_CHARACTERS)}`;
    if (status === 400) return new ParameterError("generic", message);
    return new AgentError(status === 403 ? "not-configured" : "generic", message);
  }
}

/**
 * Logs in to the first host that has quorum. The host that has failed is often the one with the node, so responsive
 * ones come first.
 */
export async function connect(ctx: Context): Promise<Api> {
  const hosts = ctx.params.addresses.map((address) => new Api(address, ctx));
  const responds = hosts.length > 1 ? await Promise.all(hosts.map((host) => host.isResponsive())) : [];
  const ordered = [...hosts.filter((_, at) => responds[at]), ...hosts.filter((_, at) => !responds[at])];

  const failures: string[] = [];
  for (const host of ordered) {
    try {
      await host.logIn();
      await host.requireQuorum();
      return host;
    } catch (error) {
      ctx.signal.throwIfAborted();
      failures.push(error instanceof Error ? error.message : String(error));
    }
  }
  throw new AgentError("generic", failures.join(" ") || "The parameter addresses is empty.");
}
