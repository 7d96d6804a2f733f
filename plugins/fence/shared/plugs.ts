// The common part of smart plugs. One device serves several plugs. A target is ADDRESS, ADDRESS/CHANNEL, or several of
// these with commas, for a machine with several power supplies.

import { AgentError, Duration, type Power, powerOfAll, Secret, type Static, Type, Words } from "systole/sdk";
import { type MeterContext, meterParameters, requireNoLoad } from "./meter.ts";

export const plugParameters = Type.Object({
  addresses: Words("IP addresses or host names of the plugs; pcmk_host_map maps the nodes to them"),
  port: Type.Integer({ description: "HTTP port of the plugs", default: 80, minimum: 1, maximum: 65_535 }),
  username: Type.String({ description: "User of the plugs", default: "admin" }),
  password: Type.Optional(Secret("Password of that user")),
  answerTimeout: Duration("Timeout of each request", { defaultMs: 8_000 }),
  ...meterParameters,
});

export interface PlugContext extends MeterContext {
  readonly params: Static<typeof plugParameters>;
  readonly signal: AbortSignal;
}

/** A connection to one plug. */
export interface Plug {
  /** The numbers of its relays. Rejects unless the plug responds and accepts the password. */
  channels(): Promise<readonly number[]>;
  /** Rejects if a setting would undo a switch, so that the regular readings reveal it before a node must be fenced. */
  read(channel: number): Promise<Power>;
  set(channel: number, want: "on" | "off"): Promise<void>;
  /** The load of a relay that is off, in watts. Undefined if it has no meter. */
  watts(channel: number): Promise<number | undefined>;
}

/**
 * The load of the relay at `index`. With one meter for each relay, it is that meter's. Otherwise a meter may measure
 * other relays too, so the load is known only while all relays are off.
 */
export function wattsOfRelay(meters: readonly number[], areOn: readonly boolean[], index: number): number | undefined {
  // A meter that is wired in reverse shows a negative load.
  const loads = meters.map(Math.abs);
  if (loads.length === areOn.length) return loads[index];
  return loads.length === 0 || areOn.includes(true) ? undefined : Math.max(...loads);
}

/** The relay of a plug that feeds a node. */
interface Relay {
  readonly plug: Plug;
  readonly address: string;
  readonly channel: number;
}

async function relayOf(plug: Plug, address: string, written: string | undefined): Promise<Relay> {
  const channels = await plug.channels();
  // With several relays, no default is safe: it could be another node's.
  const [channel, ...others] = channels.filter((one) => written === undefined || written === `${one}`);
  if (channel !== undefined && others.length === 0) return { plug, address, channel };
  throw new AgentError(
    "not-configured",
    `The plug at ${address} has the channels ${channels.join(", ") || "none"}. Write ${address}/CHANNEL in pcmk_host_map, with one of them.`,
  );
}

async function relaysOf(target: string, { params }: PlugContext, connect: (address: string) => Plug) {
  const relays: Relay[] = [];
  for (const part of target.split(",")) {
    const [, address = "", channel] = /^([^/]*)(?:\/(.*))?$/s.exec(part) ?? [];
    if (!params.addresses.includes(address))
      throw new AgentError(
        "not-configured",
        `"${address}" is not one of the addresses (${params.addresses.join(", ")}). Map each node to its plug in pcmk_host_map, as NODE:ADDRESS.`,
      );
    relays.push(await relayOf(connect(address), address, channel));
  }
  return relays;
}

/** Waits for all, and rejects with the messages of all that have failed. */
async function awaitAll({ signal }: PlugContext, work: readonly Promise<unknown>[]): Promise<void> {
  const failures = (await Promise.allSettled(work)).filter((result) => result.status === "rejected");
  signal.throwIfAborted();
  const messages = failures.map(({ reason }) => (reason instanceof Error ? reason.message : String(reason)));
  if (messages.length > 0) throw new AgentError("generic", messages.join(" "));
}

/** The functions of a fence device for plugs. */
export function plugFunctions<Context extends PlugContext>(connect: (address: string, ctx: Context) => Plug) {
  return {
    async power(target: string, ctx: Context): Promise<Power> {
      const relays = await relaysOf(target, ctx, (address) => connect(address, ctx));
      const powers: Power[] = [];
      for (const { plug, channel } of relays) powers.push(await plug.read(channel));
      const power = powerOfAll(powers);
      if (power !== "off") return power;

      for (const { plug, address, channel } of relays)
        await requireNoLoad(ctx, `The relay ${address}/${channel}`, () => plug.watts(channel));
      return "off";
    },

    async setPower(target: string, want: "on" | "off", ctx: Context): Promise<void> {
      const relays = await relaysOf(target, ctx, (address) => connect(address, ctx));
      // Read all relays first, which rejects for one that cannot confirm "off". Switching it anyway would cycle the
      // machine's power at each retry of the fence.
      if (want === "off") for (const { plug, channel } of relays) await plug.read(channel);
      for (const { plug, channel } of relays) await plug.set(channel, want);
    },

    async check(ctx: Context): Promise<void> {
      const readings = ctx.params.addresses.map((address) => connect(address, ctx).channels());
      await awaitAll(ctx, readings);
    },
  };
}
