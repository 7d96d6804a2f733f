// Fence device for Shelly plugs and relays of all generations. Channels are numbered from 0.
// Source: Shelly's API documentation: /relay and /settings for generation 1, Switch and Authentication for later ones.

import {
  AgentError,
  type BaseContext,
  basicAuthorization,
  defineFenceDevice,
  type Fetch,
  type FetchResult,
  matchesSchema,
  type Power,
  parseJson,
  retryWhileBusy,
  type Static,
  type TSchema,
  Type,
} from "systole/sdk";
import { DigestChallenge } from "./shared/digest.ts";
import { originOf } from "./shared/https.ts";
import { type Plug, plugFunctions, plugParameters, wattsOfRelay } from "./shared/plugs.ts";

const QUOTED_CHARACTERS = 200;

const Anything = Type.Object({});
const Identity = Type.Object({ mac: Type.String(), gen: Type.Optional(Type.Integer()) });
const MeteredSwitch = Type.Object({ apower: Type.Number() });
const Relays = Type.Object({
  relays: Type.Array(Type.Object({ ison: Type.Boolean() })),
  meters: Type.Optional(Type.Array(Type.Object({ power: Type.Optional(Type.Number()) }))),
});
const Relay = Type.Object({ ison: Type.Boolean(), has_timer: Type.Boolean() });
const RelaySettings = Type.Object({ auto_on: Type.Number() });
const Switch = Type.Object({ output: Type.Boolean(), timer_duration: Type.Optional(Type.Number()) });
/** The Wall Display has no timers. */
const SwitchConfig = Type.Object({ auto_on: Type.Optional(Type.Boolean()) });

type Context = BaseContext<Static<typeof plugParameters>> & { readonly fetch: Fetch };

class Shelly implements Plug {
  readonly #address: string;
  readonly #ctx: Context;
  /** Known after `channels`. */
  #isFirstGeneration = false;
  #challenge: DigestChallenge | undefined;

  constructor(address: string, ctx: Context) {
    this.#address = address;
    this.#ctx = ctx;
  }

  async channels(): Promise<number[]> {
    this.#isFirstGeneration = (await this.#get("/shelly", Identity)).gen === undefined;
    if (this.#isFirstGeneration) return [...(await this.#get("/status", Relays)).relays.keys()];
    const components = Object.keys(await this.#get("/rpc/Shelly.GetStatus", Anything));
    return components.flatMap((name) => /^switch:(\d+)$/.exec(name)?.[1] ?? []).map(Number);
  }

  async read(channel: number): Promise<Power> {
    const { hasAutoOn, isOn, hasTimer } = await this.#stateOf(channel);
    if (hasAutoOn)
      throw new AgentError(
        "not-configured",
        `The plug at ${this.#address} switches channel ${channel} on again after a time, so it cannot fence. Disable its timer "Auto ON".`,
      );
    // A running timer is about to switch it on.
    return isOn ? "on" : hasTimer ? "unknown" : "off";
  }

  async #stateOf(channel: number) {
    if (this.#isFirstGeneration) {
      const { auto_on } = await this.#get(`/settings/relay/${channel}`, RelaySettings);
      const { ison, has_timer } = await this.#get(`/relay/${channel}`, Relay);
      return { hasAutoOn: auto_on > 0, isOn: ison, hasTimer: has_timer };
    }
    const { auto_on } = await this.#get(`/rpc/Switch.GetConfig?id=${channel}`, SwitchConfig);
    const { output, timer_duration } = await this.#get(`/rpc/Switch.GetStatus?id=${channel}`, Switch);
    return { hasAutoOn: auto_on === true, isOn: output, hasTimer: timer_duration !== undefined };
  }

  async watts(channel: number): Promise<number | undefined> {
    if (this.#isFirstGeneration) {
      const { relays, meters = [] } = await this.#get("/status", Relays);
      const loads = meters.map(({ power }) => power ?? 0);
      const areOn = relays.map(({ ison }) => ison);
      return wattsOfRelay(loads, areOn, channel);
    }

    const status = await this.#get(`/rpc/Switch.GetStatus?id=${channel}`, Switch);
    return matchesSchema(MeteredSwitch, status) ? Math.abs(status.apower) : undefined;
  }

  async set(channel: number, want: "on" | "off"): Promise<void> {
    if (this.#isFirstGeneration) await this.#get(`/relay/${channel}?turn=${want}`, Relay);
    else await this.#get(`/rpc/Switch.Set?id=${channel}&on=${want === "on"}`, Anything);
  }

  async #get<Schema extends TSchema>(path: string, schema: Schema): Promise<Static<Schema>> {
    const { status, text } = await this.#authenticated(path);
    const name = `The plug at ${this.#address}`;
    if (status === 401)
      throw new AgentError("not-configured", `${name} refuses the login. Correct username and password.`);

    const value = parseJson(text);
    if (status === 200 && matchesSchema(schema, value)) return value;
    throw new AgentError(
      "generic",
      `${name} answered ${path} with ${status}: ${text.trim().slice(0, QUOTED_CHARACTERS)}`,
    );
  }

  /** Sends a wrong password only once: a plug blocks logins after several. */
  async #authenticated(path: string): Promise<FetchResult> {
    const response = await retryWhileBusy(this.#ctx, () => this.#send(path));
    const header = response.headers["www-authenticate"] ?? "";
    if (response.status !== 401 || !/^Digest /i.test(header) || this.#ctx.params.password === undefined)
      return response;

    const challenge = new DigestChallenge(header);
    if (this.#challenge !== undefined && !challenge.isRenewal) return response;
    this.#challenge = challenge;
    return await retryWhileBusy(this.#ctx, () => this.#send(path));
  }

  #send(path: string): Promise<FetchResult> {
    const { port, username, password, answerTimeout } = this.#ctx.params;
    const authorization = this.#isFirstGeneration
      ? basicAuthorization(username, password ?? "")
      : this.#challenge?.authorization(username, password ?? "", path);
    const headers = authorization === undefined ? {} : { authorization };
    return this.#ctx.fetch(`${originOf("http", this.#address, port)}${path}`, { headers, timeoutMs: answerTimeout });
  }
}

/** A final `?` allows no query, which would change settings. */
const PATHS = [
  "/shelly?",
  "/status?",
  "/settings/relay/*?",
  "/relay/*?",
  "/relay/*?turn=*",
  "/rpc/Shelly.GetStatus?",
  "/rpc/Switch.GetConfig?id=*",
  "/rpc/Switch.GetStatus?id=*",
  "/rpc/Switch.Set?id=*&on=*",
];

export default defineFenceDevice({
  name: "shelly",
  summary: "Switches Shelly plugs and relays, over HTTP",
  parameters: plugParameters,
  permissions: { net: PATHS.map((path) => `http://{addresses}:{port}${path}`) },
  timeouts: { power: "20s", setPower: "20s", check: "20s" },
  traits: { switchTime: "4s", failsWith: "nothing" },
  settleTime: "2s",
  minOffTime: "5s",
  ...plugFunctions((address, ctx: Context) => new Shelly(address, ctx)),
});
