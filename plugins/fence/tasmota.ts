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
} from "systole/sdk";
import { originOf } from "./shared/https.ts";
import { type Plug, type PlugContext, plugFunctions, plugParameters } from "./shared/plugs.ts";

const Pulse = Type.Object({ Set: Type.Integer() });
const POWERS: ReadonlyMap<unknown, Power> = new Map([
  ["ON", "on"],
  ["OFF", "off"],
]);
/** The value of PowerOnState that keeps all relays on. */
const ALWAYS_ON = 4;

type Context = PlugContext & { readonly fetch: Fetch };
type Members = ReadonlyMap<string, unknown>;

function membersOf(value: unknown): Members {
  return new Map(typeof value === "object" && value !== null ? Object.entries(value) : []);
}

/** The states of relays by number. A single relay is reported as POWER, without a number. */
function relaysIn(members: Members): ReadonlyMap<number, unknown> {
  const relays = [...members].filter(([name]) => /^POWER\d*$/.test(name));
  return new Map(relays.map(([name, state]) => [Number(name.slice("POWER".length) || 1), state]));
}

class Tasmota implements Plug {
  readonly #name: string;
  readonly #origin: string;
  readonly #ctx: Context;

  constructor(address: string, ctx: Context) {
    this.#name = `The plug at ${address}`;
    this.#origin = originOf("http", address, ctx.params.port);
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

  /** Not the command Power: even without a value, that restarts timers. */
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
    const { username, password = "", answerTimeout } = this.#ctx.params;
    const [user, secret, cmnd] = [username, password, command].map(encodeURIComponent);
    const url = `${this.#origin}/cm?user=${user}&password=${secret}&cmnd=${cmnd}`;
    try {
      // With SetOption128 0, a plug drops requests without a Referer of its own.
      return await this.#ctx.fetch(url, { headers: { referer: `${this.#origin}/` }, timeoutMs: answerTimeout });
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

const COMMANDS = ["Status", "Status%2011", "PulseTime*", "Power*%20ON", "Power*%20OFF"];

export default defineFenceDevice({
  name: "tasmota",
  summary: "Switches plugs with the firmware Tasmota, over HTTP",
  parameters: plugParameters,
  permissions: { net: COMMANDS.map((command) => `http://{addresses}:{port}/cm?user=*&password=*&cmnd=${command}`) },
  timeouts: { power: "20s", setPower: "20s", check: "20s" },
  settleTime: "2s",
  minOffTime: "5s",
  ...plugFunctions((address, ctx: Context) => new Tasmota(address, ctx)),
});
