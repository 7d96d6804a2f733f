// Fence device for management controllers (BMC, iDRAC, iLO, XCC and others), by Redfish over HTTPS.
// One device serves all nodes: pcmk_host_map maps each node to the address of its BMC, with /ID if the BMC has several
// systems. Source: DMTF DSP0266 (protocol, sessions), DSP2046 (ComputerSystem: PowerState, Reset).

import {
  AgentError,
  type BaseContext,
  basicAuthorization,
  Duration,
  defineFenceDevice,
  type Fetch,
  type FetchResult,
  type Power,
  parseJson,
  Secret,
  type State,
  type Static,
  type TlsOptions,
  Type,
  Words,
} from "systole/sdk";
import { originOf, PROXY_GRANT, ProxyUrl, proxyOption } from "./shared/https.ts";
import { LegacyTls, obsoleteTls } from "./shared/legacy-tls.ts";

const ROOT = "/redfish/v1";
const SESSIONS = `${ROOT}/SessionService/Sessions`;
const POWERS: ReadonlyMap<unknown, Power> = new Map([
  ["On", "on"],
  ["Off", "off"],
]);
/** In order of preference. */
const RESETS = { off: ["ForceOff"], on: ["On", "ForceOn"] } as const;
const MISSING = 404;
const CREATED = 201;
const UNAUTHORIZED = 401;
/** Statuses that reject the credentials. Some vendors use 400. */
const REFUSALS: ReadonlySet<number> = new Set([400, UNAUTHORIZED, 403]);
const BUSY = 503;
const BUSY_TRIES = 3;
const BUSY_RETRY_MS = 1_000;
/** Redirects that repeat the request. Not 303, which means that a POST was carried out. */
const REDIRECTS: ReadonlySet<number> = new Set([301, 302, 307, 308]);
const MAX_REDIRECTS = 3;
const QUOTED_CHARACTERS = 200;

const parameters = Type.Object({
  addresses: Words("IP addresses or host names of the BMCs; pcmk_host_map maps the nodes to them"),
  port: Type.Integer({ description: "HTTPS port of the BMCs", default: 443, minimum: 1, maximum: 65_535 }),
  username: Type.String({ description: "User of the BMCs" }),
  password: Secret("Password of that user"),
  fingerprints: Type.Optional(
    Words("SHA-256 fingerprints that pin the certificates of the BMCs, in the order of their addresses"),
  ),
  ca: Type.Optional(
    Type.String({ description: "Certificate authorities in PEM that are trusted instead of this machine's" }),
  ),
  legacyTls: LegacyTls,
  proxy: ProxyUrl,
  answerTimeout: Duration("Timeout of each request", { defaultMs: 8_000 }),
});

type Deps = BaseContext<Static<typeof parameters>> & { readonly fetch: Fetch };

/** Redfish client for one BMC. */
class Bmc {
  readonly address: string;
  readonly #deps: Deps;
  readonly #tls: { readonly tls?: TlsOptions };
  #login: Readonly<Record<string, string>>;
  #session: string | undefined;
  #begun = false;
  /** Whether a session login may still be tried when basic authentication fails. */
  #maySwitch = true;

  constructor(address: string, deps: Deps) {
    const { addresses, username, password, fingerprints, ca, legacyTls } = deps.params;
    this.address = address;
    this.#deps = deps;
    this.#login = { authorization: basicAuthorization(username, password) };
    const pinSha256 = fingerprints?.[addresses.indexOf(address)];
    const trust = { ...(ca === undefined ? {} : { ca }), ...(pinSha256 === undefined ? {} : { pinSha256 }) };
    const tls = legacyTls === true ? { ...trust, legacy: true } : trust;
    this.#tls = Object.keys(tls).length === 0 ? {} : { tls };
  }

  get name(): string {
    return `The BMC at ${this.address}`;
  }

  /** GETs a document, or POSTs `body`. `mayMiss`: returns undefined for 404. */
  async call(path: string, body?: object, mayMiss = false): Promise<unknown> {
    if (!this.#begun) await this.#begin();
    let response = await this.#request(body === undefined ? "GET" : "POST", path, body);
    if (response.status === UNAUTHORIZED && this.#maySwitch && (await this.#switchToSession()))
      response = await this.#request(body === undefined ? "GET" : "POST", path, body);

    const { status, text } = response;
    if (status === MISSING && mayMiss) return undefined;
    if (status < 200 || status > 299) throw this.#refusal(status, text);
    if (body !== undefined) return undefined;

    const document = parseJson(text);
    if (document !== undefined) return document;
    throw new AgentError("generic", `${this.name} answered ${path} with a response that is not Redfish. Is it a BMC?`);
  }

  /** BMCs allow only a few sessions. */
  async logOut(): Promise<void> {
    if (this.#session !== undefined) await this.#request("DELETE", this.#session).catch(() => undefined);
  }

  /**
   * BMCs lock an account after a few wrong passwords. So if basic authentication has failed before, a call starts with
   * a session login, which all BMCs accept, and a wrong password is sent only once.
   */
  async #begin(): Promise<void> {
    const { state } = this.#deps;
    this.#begun = true;
    const before = await state.get(this.#loginKey);
    if (before === undefined) return;
    this.#maySwitch = false;
    const status = await this.#openSession();
    if (REFUSALS.has(status)) throw this.#refusal(UNAUTHORIZED, "");
    if (status === CREATED && before === "refused") await state.remove(this.#loginKey).catch(() => undefined);
  }

  /** Some BMCs accept the password only for a session. */
  async #switchToSession(): Promise<boolean> {
    this.#maySwitch = false;
    const isOpen = (await this.#openSession()) === CREATED;
    // A full disk must not prevent fencing.
    await this.#deps.state.set(this.#loginKey, isOpen ? "session" : "refused").catch(() => undefined);
    return isOpen;
  }

  /** State key: the outcome of the session login after basic authentication has failed, `session` or `refused`. */
  get #loginKey(): string {
    return `login ${this.address}`;
  }

  /** Returns the response status. On failure, the credentials stay unchanged. */
  async #openSession(): Promise<number> {
    const { username, password } = this.#deps.params;
    const plain = this.#login;
    this.#login = {};
    const { status, headers } = await this.#request("POST", SESSIONS, { UserName: username, Password: password });
    const token = headers["x-auth-token"];
    const location = headers["location"];
    const isOpen = status === CREATED && token !== undefined;
    this.#login = isOpen ? { "x-auth-token": token } : plain;
    this.#session = isOpen && location !== undefined ? pathOf(location) : undefined;
    // A response without a token means that the BMC has no usable sessions.
    return status === CREATED && !isOpen ? MISSING : status;
  }

  /** Follows redirects within the Redfish service of this BMC: some add a slash to each path. */
  async #request(method: string, path: string, body?: object): Promise<FetchResult> {
    const origin = originOf("https", this.address, this.#deps.params.port);
    let url = `${origin}${path}`;
    for (let redirects = 0; redirects <= MAX_REDIRECTS; redirects += 1) {
      const response = await this.#send(method, url, body);
      const location = response.headers["location"];
      if (!REDIRECTS.has(response.status) || location === undefined) return response;
      const next = URL.canParse(location, url) ? new URL(location, url) : undefined;
      if (next?.hostname !== new URL(origin).hostname || !next.pathname.startsWith("/redfish/")) {
        const where = location.slice(0, QUOTED_CHARACTERS);
        const text = `${this.name} redirects ${path} to ${where}, which is not its own Redfish service. The password is not sent there. Check addresses and port.`;
        throw new AgentError("not-configured", text);
      }
      // Behind port forwarding, a BMC does not know its external port.
      url = `${origin}${next.pathname}${next.search}`;
    }
    throw new AgentError(
      "generic",
      `${this.name} redirects ${path} more than ${MAX_REDIRECTS} times. Check addresses and port.`,
    );
  }

  async #send(method: string, url: string, body?: object): Promise<FetchResult> {
    const { fetch, sleep, params } = this.#deps;
    const headers = { accept: "application/json", "content-type": "application/json", ...this.#login };
    const options = { method, headers, timeoutMs: params.answerTimeout, ...this.#tls, ...proxyOption(params) };
    for (let attempt = 1; ; attempt += 1) {
      const request = { ...options, ...(body === undefined ? {} : { body: JSON.stringify(body) }) };
      const response = await fetch(url, request).catch((error: unknown) => {
        throw this.#unreachable(error);
      });
      if (response.status !== BUSY || attempt === BUSY_TRIES) return response;
      await sleep(BUSY_RETRY_MS);
    }
  }

  #unreachable(error: unknown): unknown {
    const excerpt = error instanceof Error ? error.message : "";
    const obsolete = obsoleteTls(error, "Update the firmware of the BMC, use the device ipmi");
    if (obsolete !== undefined) return obsolete;
    // Nearly every BMC has a self-signed certificate.
    const code = /\((\w*(?:SELF_SIGNED|UNABLE_TO|CERT_)\w*)\)/.exec(excerpt)?.[1];
    if (code === undefined) return error;
    const next = "Give the SHA-256 of its certificate in the parameter fingerprints.";
    return new AgentError(
      "not-configured",
      `${this.name} has a certificate that is not trusted here (${code}). ${next}`,
    );
  }

  #refusal(status: number, text: string): AgentError {
    const { username } = this.#deps.params;
    switch (status) {
      case UNAUTHORIZED:
        return new AgentError(
          "not-configured",
          `${this.name} refuses the user "${username}" or its password. Correct username and password.`,
        );
      case 403:
        return new AgentError(
          "not-configured",
          `${this.name} denies this request to "${username}". Give it the role Operator there.`,
        );
      case BUSY:
        return new AgentError("generic", `${this.name} is busy or starting (503). The request is retried later.`);
      default:
        return new AgentError("generic", `${this.name} answered ${status}: ${text.trim().slice(0, QUOTED_CHARACTERS)}`);
    }
  }
}

/** Reads a nested member; undefined if it is missing. */
function member(document: unknown, ...names: readonly string[]): unknown {
  return names.reduce<unknown>(
    (value, name) =>
      typeof value === "object" && value !== null
        ? Object.entries(value).find(([key]) => key === name)?.[1]
        : undefined,
    document,
  );
}

/** Keeps only the path of a URL from the BMC, so that the password is sent nowhere else. */
function pathOf(address: unknown): string | undefined {
  if (typeof address !== "string" || !URL.canParse(address, "https://bmc/")) return undefined;
  const { pathname } = new URL(address, "https://bmc/");
  return pathname.startsWith(`${ROOT}/`) ? pathname : undefined;
}

const idOf = (path: string): string => path.split("/").findLast((part) => part !== "") ?? "";

/** The path of the system with that id, or of the only system. */
async function findSystem(bmc: Bmc, id: string | undefined): Promise<string> {
  const members = member(await bmc.call(`${ROOT}/Systems`), "Members");
  const systems = (Array.isArray(members) ? members : []).flatMap((one) => pathOf(member(one, "@odata.id")) ?? []);
  const [first, ...others] = id === undefined ? systems : systems.filter((path) => idOf(path) === id);
  if (first !== undefined && others.length === 0) return first;
  const known = systems.map(idOf).join(", ") || "none";
  const next = `Write ${bmc.address}/ID in pcmk_host_map, with one of its systems: ${known}.`;
  throw new AgentError(
    "not-configured",
    id === undefined
      ? `${bmc.name} has ${systems.length} systems. ${next}`
      : `${bmc.name} has no system "${id}". ${next}`,
  );
}

/** Reads the system's document. It tries the cached path first, because BMCs are slow. */
async function systemOf(bmc: Bmc, id: string | undefined, state: State): Promise<unknown> {
  const key = id === undefined ? bmc.address : `${bmc.address}/${id}`;
  const known = await state.get(key);
  const there = known === undefined ? undefined : await bmc.call(known, undefined, true);
  if (there !== undefined) return there;

  const path = await findSystem(bmc, id);
  // A full disk must not prevent fencing.
  if (path !== known) await state.set(key, path).catch(() => undefined);
  return await bmc.call(path);
}

async function withSystem<Result>(
  target: string,
  deps: Deps,
  work: (bmc: Bmc, system: unknown) => Promise<Result>,
): Promise<Result> {
  const [address = "", id] = target.split("/");
  const { addresses } = deps.params;
  if (!addresses.includes(address))
    throw new AgentError(
      "not-configured",
      `"${address}" is not one of the BMC addresses (${addresses.join(", ")}). Map each node to its BMC in pcmk_host_map, as NODE:ADDRESS.`,
    );

  const bmc = new Bmc(address, deps);
  try {
    return await work(bmc, await systemOf(bmc, id, deps.state));
  } finally {
    await bmc.logOut();
  }
}

function powerOf(system: unknown): Power {
  return POWERS.get(member(system, "PowerState")) ?? "unknown";
}

async function reset(bmc: Bmc, system: unknown, want: "on" | "off"): Promise<void> {
  const action = member(system, "Actions", "#ComputerSystem.Reset");
  const allowed = member(action, "ResetType@Redfish.AllowableValues");
  const type = RESETS[want].find((one) => !Array.isArray(allowed) || allowed.includes(one));
  const path = pathOf(member(action, "target"));
  if (type === undefined || path === undefined)
    throw new AgentError("unimplemented", `${bmc.name} cannot switch its system ${want}.`);
  await bmc.call(path, { ResetType: type });
}

export default defineFenceDevice({
  name: "redfish",
  summary: "Switches servers through their BMC, by Redfish over HTTPS",
  parameters,
  permissions: { net: ["https://{addresses}:{port}/redfish/*", PROXY_GRANT], legacyTls: true },
  timeouts: { power: "30s", setPower: "30s", check: "30s" },
  traits: { switchTime: "4s", failsWith: "power" },
  bmcParameter: "addresses",
  power: (target, ctx) => withSystem(target, ctx, async (_bmc, system) => powerOf(system)),
  async setPower(target, want, ctx) {
    await withSystem(target, ctx, async (bmc, system) => {
      // ForceOff is sent even for "Off": OpenBMC reports that for a powered host that does not respond.
      if (want === "on" && powerOf(system) === "on") return;
      try {
        await reset(bmc, system, want);
      } catch (error) {
        // Some BMCs refuse to power off a machine that is off.
        if (powerOf(await systemOf(bmc, target.split("/")[1], ctx.state)) !== want) throw error;
      }
    });
  },
  identity: (target, ctx) =>
    withSystem(target, ctx, async (_bmc, system) => {
      const uuid = member(system, "UUID");
      const hostName = member(system, "HostName");
      return {
        ...(typeof uuid === "string" ? { uuid } : {}),
        ...(typeof hostName === "string" ? { hostName } : {}),
      };
    }),
  async check(ctx) {
    const readings = ctx.params.addresses.map(async (address) => {
      const bmc = new Bmc(address, ctx);
      await bmc.call(`${ROOT}/Systems`).finally(() => bmc.logOut());
    });
    const failures = (await Promise.allSettled(readings)).filter((reading) => reading.status === "rejected");
    ctx.signal.throwIfAborted();
    if (failures.length > 0)
      throw new AgentError(
        "generic",
        failures.map(({ reason }) => (reason instanceof Error ? reason.message : String(reason))).join(" "),
      );
  },
});
