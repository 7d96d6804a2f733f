// Fence device for plugs with the firmware Tasmota. Relays are numbered from 1.
// Source: Tasmota's documentation, "Commands".

import {
  AgentError,
  defineFenceDevice,
  type Fetch,
  type FetchResult,
  isAgentError,
  matchesSchema,
  type Power,
  parseJson,
  Type,
  type Udp,
} from "systole/sdk";
import { originOf } from "./shared/https.ts";
import { type Plug, type PlugContext, plugFunctions, plugParameters, wattsOfRelay } from "./shared/plugs.ts";

const Pulse = Type.Object({ Set: Type.Integer() });
const POWERS: ReadonlyMap<unknown, Power> = new Map([
  ["ON", "on"],
  ["OFF", "off"],
]);
/** The value of PowerOnState that keeps all relays on. */
const ALWAYS_ON = 4;
const IPV4 = /^[\d.]+$/;

type Context = PlugContext & { readonly fetch: Fetch; readonly udp: Udp };
type Members = ReadonlyMap<string, unknown>;

function membersOf(value: unknown): Members {
  return new Map(typeof value === "object" && value !== null ? Object.entries(value) : []);
}

/** The states of relays by number. A single relay is reported as POWER, without a number. */
function relaysIn(members: Members): ReadonlyMap<number, unknown> {
  const relays = [...members].filter(([name]) => /^POWER\d*$/.test(name));
  return new Map(relays.map(([name, state]) => [Number(name.slice("POWER".length) || 1), state]));
}

/**
 * The header Referer for a plug. With SetOption128 0, a plug drops a request unless this has its IPv4 address or its
 * own name, not an alias.
 */
async function refererOf(host: string, { udp, params: { port } }: Context): Promise<string> {
  const isName = !IPV4.test(host) && !host.includes(":");
  // The request itself reports a name that cannot be resolved.
  const addresses = isName ? await udp.resolve?.(host, port).catch(() => []) : [];
  return `${originOf("http", addresses?.find((address) => IPV4.test(address)) ?? host, port)}/`;
}

class Tasmota implements Plug {
  readonly #name: string;
  readonly #address: string;
  readonly #ctx: Context;
  #referer: string | undefined;

  constructor(address: string, ctx: Context) {
    this.#name = `The plug at ${address}`;
    this.#address = address;
    this.#ctx = ctx;
  }

  async channels(): Promise<number[]> {
    return [...(await this.#relays()).keys()];
  }

  async read(channel: number): Promise<Power> {
    const pulse = (await this.#command(`PulseTime${channel}`)).get(`PulseTime${channel}`);
    // Firmware without PulseTime for this relay has no such member.
    if (pulse !== undefined && !(matchesSchema(Pulse, pulse) && pulse.Set === 0))
      throw this.#misconfigured(`may switch relay ${channel} back after a time`, `PulseTime${channel} 0`);

    const settings = membersOf((await this.#command("Status")).get("Status"));
    if (settings.get("PowerOnState") === ALWAYS_ON) throw this.#misconfigured("keeps its relays on", "PowerOnState 3");
    // A binary number, whose last digit is relay 1. Older firmware has no locks.
    if (String(settings.get("PowerLock") ?? "").at(-channel) === "1")
      throw this.#misconfigured(`has locked relay ${channel}`, `PowerLock${channel} 0`);

    const power = POWERS.get((await this.#relays()).get(channel));
    if (power !== undefined) return power;
    throw this.#misconfigured(
      `reports relay ${channel} as neither ON nor OFF`,
      "Backlog StateText1 OFF; StateText2 ON",
    );
  }

  async set(channel: number, want: "on" | "off"): Promise<void> {
    const result = await this.#command(`Power${channel} ${want.toUpperCase()}`);
    // A command that is unknown or ignored has the status 200 too.
    if (POWERS.get(relaysIn(result).get(channel)) === want) return;
    throw new AgentError("generic", `${this.#name} did not switch relay ${channel} ${want}. Check its console.`);
  }

  async watts(channel: number): Promise<number | undefined> {
    const sensors = membersOf((await this.#command("Status 10")).get("StatusSNS"));
    // A number, or a list of them.
    const meters = [membersOf(sensors.get("ENERGY")).get("Power") ?? []].flat().map((watts) => Number(watts) || 0);
    if (meters.length === 0) return undefined;

    const areOn = [...(await this.#relays()).values()].map((state) => POWERS.get(state) !== "off");
    return wattsOfRelay(meters, areOn, channel - 1);
  }

  /**
   * The states of all relays. This uses `Status 11`, because the command Power restarts timers even without a value.
   */
  async #relays(): Promise<ReadonlyMap<number, unknown>> {
    return relaysIn(membersOf((await this.#command("Status 11")).get("StatusSTS")));
  }

  async #command(command: string): Promise<Members> {
    const { status, text } = await this.#send(command);
    const result = membersOf(parseJson(text));
    // Older firmware refuses a password with a warning and the status 200.
    if (status === 401 || String(result.get("WARNING")).includes("password"))
      throw new AgentError("not-configured", `${this.#name} refuses the login. Correct username and password.`);
    if (status === 200 && result.size > 0) return result;
    throw new AgentError("generic", `${this.#name} did not answer ${command} as Tasmota does (status ${status}).`);
  }

  async #send(command: string): Promise<FetchResult> {
    const { port, username, password = "", answerTimeout } = this.#ctx.params;
    const [user, secret, cmnd] = [username, password, command].map(encodeURIComponent);
    const url = `${originOf("http", this.#address, port)}/cm?user=${user}&password=${secret}&cmnd=${cmnd}`;
    this.#referer ??= await refererOf(this.#address, this.#ctx);

    try {
      return await this.#ctx.fetch(url, { headers: { referer: this.#referer }, timeoutMs: answerTimeout });
    } catch (error) {
      // The message has the URL, and with it the password.
      if (!isAgentError(error)) throw error;
      throw new AgentError(error.code, error.message.replace(/\?user=\S*/g, ""));
    }
  }

  #misconfigured(what: string, command: string): AgentError {
    return new AgentError(
      "not-configured",
      `${this.#name} ${what}, so it cannot fence. In its console, run: ${command}`,
    );
  }
}

const COMMANDS = ["Status", "Status%2010", "Status%2011", "PulseTime*", "Power*%20ON", "Power*%20OFF"];

export default defineFenceDevice({
  name: "tasmota",
  summary: "Switches plugs with the firmware Tasmota, over HTTP",
  parameters: plugParameters,
  permissions: {
    net: [
      ...COMMANDS.map((command) => `http://{addresses}:{port}/cm?user=*&password=*&cmnd=${command}`),
      // Only to resolve names: the driver may bind no socket.
      "{addresses}:{port}/udp",
    ],
  },
  timeouts: { power: "20s", setPower: "20s", check: "20s" },
  traits: { switchTime: "4s", failsWith: "nothing" },
  settleTime: "2s",
  minOffTime: "5s",
  ...plugFunctions((address, ctx: Context) => new Tasmota(address, ctx)),
});
