// A session of the vSphere Automation API: /api since vCenter 7.0 Update 2, and the older /rest.

import {
  AgentError,
  type BaseContext,
  basicAuthorization,
  Duration,
  type Fetch,
  type FetchResult,
  matchesSchema,
  parseJson,
  retryWhileBusy,
  Secret,
  type Static,
  type TSchema,
  Type,
} from "systole/sdk";
import { fetchTrusted, originOf, ProxyUrl } from "./https.ts";

export const parameters = Type.Object({
  address: Type.String({ description: "Host name or IP address of vCenter" }),
  port: Type.Integer({ description: "HTTPS port of vCenter", default: 443, minimum: 1, maximum: 65_535 }),
  username: Type.String({ description: "User, such as fencing@vsphere.local" }),
  password: Secret("Password of that user"),
  ca: Type.Optional(Type.String({ description: "Certificate authority of vCenter, in PEM" })),
  fingerprint: Type.Optional(Type.String({ description: "SHA-256 fingerprint that pins the certificate of vCenter" })),
  proxy: ProxyUrl,
  answerTimeout: Duration("Timeout of each request", { defaultMs: 40_000 }),
});

export type Context = BaseContext<Static<typeof parameters>> & { readonly fetch: Fetch };

/** What differs between the two APIs. */
const DIALECTS = [
  { root: "/api", session: "/api/session", filter: "", action: "?action=", isWrapped: false },
  { root: "/rest", session: "/rest/com/vmware/cis/session", filter: "filter.", action: "/", isWrapped: true },
] as const;

/** Short, because the session expires anyway, and the result of the call must not wait for the logout. */
const LOGOUT_TIMEOUT_MS = 2_000;
const QUOTED_CHARACTERS = 300;

const Messages = Type.Object({ messages: Type.Array(Type.Object({ default_message: Type.String() })) });

/**
 * Tests for an error such as ALREADY_IN_DESIRED_STATE, which /rest writes in lower case at the end of a longer name.
 */
function isError({ status, text }: FetchResult, type: string): boolean {
  return status >= 400 && new RegExp(`[".]${type}"`, "i").test(text);
}

function isBusy(response: FetchResult): boolean {
  return response.status === 429 || response.status === 503 || isError(response, "RESOURCE_BUSY");
}

export class Session {
  readonly #ctx: Context;
  #dialect: (typeof DIALECTS)[number] = DIALECTS[0];
  #headers: Readonly<Record<string, string>> = {};

  constructor(ctx: Context) {
    this.#ctx = ctx;
  }

  /** GETs a path below /vcenter. */
  async get<Schema extends TSchema>(path: string, schema: Schema, filters: Record<string, readonly string[]> = {}) {
    const query = Object.entries(filters).flatMap(([name, values]) =>
      values.map((value) => `${this.#dialect.filter}${name}=${encodeURIComponent(value)}`),
    );
    const response = await this.#call("GET", query.length === 0 ? path : `${path}?${query.join("&")}`);

    const value = this.#valueOf(response);
    if (response.status === 200 && matchesSchema(schema, value)) return value;
    throw this.#failure(path, response);
  }

  /** Returns when the machine has been switched. */
  async switchPower(vm: string, action: "start" | "stop"): Promise<void> {
    const path = `/vm/${vm}/power${this.#dialect.action}${action}`;
    const response = await this.#call("POST", path);
    if (response.status >= 300 && !isError(response, "ALREADY_IN_DESIRED_STATE")) throw this.#failure(path, response);
  }

  async logIn(): Promise<void> {
    const { username, password } = this.#ctx.params;
    const headers = { authorization: basicAuthorization(username, password) };
    for (const dialect of DIALECTS) {
      this.#dialect = dialect;
      const response = await retryWhileBusy(this.#ctx, () => this.#send("POST", dialect.session, headers));
      const id = this.#valueOf(response);
      if (response.status < 300 && typeof id === "string") {
        this.#headers = { "vmware-api-session-id": id };
        return;
      }
      // Single sign-on locks an account after a few wrong passwords, so one is not sent twice.
      if (response.status === 401 || isBusy(response) || dialect === DIALECTS.at(-1))
        throw this.#failure("the login", response);
    }
  }

  /** vCenter allows a limited number of sessions, for all its users together. */
  async logOut(): Promise<void> {
    await this.#send("DELETE", this.#dialect.session, this.#headers, LOGOUT_TIMEOUT_MS).catch(() => undefined);
  }

  async #call(method: string, path: string): Promise<FetchResult> {
    const send = () => this.#send(method, `${this.#dialect.root}/vcenter${path}`, this.#headers);
    const response = await retryWhileBusy(this.#ctx, send, isBusy);
    if (response.status !== 401) return response;

    // The session has expired, or vCenter has restarted.
    await this.logIn();
    return await retryWhileBusy(this.#ctx, send, isBusy);
  }

  #send(method: string, path: string, headers: Readonly<Record<string, string>>, timeoutMs?: number) {
    const { fetch, params } = this.#ctx;
    const url = `${originOf("https", params.address, params.port)}${path}`;
    return fetchTrusted(fetch, url, { method, headers, timeoutMs: timeoutMs ?? params.answerTimeout }, params);
  }

  #valueOf({ text }: FetchResult): unknown {
    const body = parseJson(text);
    if (!this.#dialect.isWrapped) return body;
    return matchesSchema(Type.Object({}), body) && "value" in body ? body.value : undefined;
  }

  #failure(what: string, response: FetchResult): AgentError {
    const { address, username } = this.#ctx.params;
    const { status } = response;
    const name = `vCenter at ${address}`;
    if (status === 401) return new AgentError("not-configured", `${name} refuses ${username} or its password.`);
    if (status === 403)
      return new AgentError("not-configured", `${name} denies ${what} to ${username}. Check its role.`);

    const error = this.#valueOf(response);
    const messages = matchesSchema(Messages, error) ? error.messages.map((one) => one.default_message) : [];
    const reason = messages.join(" ").slice(0, QUOTED_CHARACTERS) || "an unexpected response";
    return new AgentError("generic", `${name} answered ${what} with ${status}: ${reason}`);
  }
}

export async function withSession<Result>(ctx: Context, work: (session: Session) => Promise<Result>): Promise<Result> {
  const session = new Session(ctx);
  await session.logIn();
  try {
    return await work(session);
  } finally {
    await session.logOut();
  }
}
