// The demotion of a primary whose virtual IP has lost its carrier. Replication may use the same cable, and then no
// replica can get the last writes. Recording a clean stop (`closeRecord`) would leave this node as the only candidate,
// so the rules for a crash apply instead.

import type { Network, Notification, Run } from "systole/sdk";
import { addressOf } from "./parameters.ts";
import { type Instance, readPeers } from "./peers.ts";
import { updateRecord } from "./record.ts";

export const ROUTE_COMMANDS = ["getent ahosts *", "ip route get fibmatch * ..."] as const;
export const LINK_READS = ["read *"] as const;

/** State key: no replica can be reached during the announced demotion. */
const CUT_OFF = "cut-off";
const LITERAL_ADDRESS = /^[\d.]+$|:/;
/** The exit code of `ip` if the kernel has no route. */
const NO_ROUTE = 2;

type Primary = Instance & {
  readonly run: Run;
  readonly network: Network;
  readonly params: { readonly addresses: readonly string[] };
};

/**
 * Whether this node's route to the peer is down. Silence would not show that: a stalled replica is silent too, and can
 * still get all writes.
 */
async function isRouteDown({ network, node, params, run }: Primary, peer: string): Promise<boolean> {
  const own = addressOf(params.addresses, node);
  const name = addressOf(params.addresses, peer);
  const resolved = LITERAL_ADDRESS.test(name) ? name : (await run("getent", ["ahosts", name])).stdout;
  // A network manager may have removed the address with the carrier, and left a default route that leads elsewhere.
  const source = LITERAL_ADDRESS.test(own) ? ["from", own] : [];

  const args = ["route", "get", "fibmatch", resolved.split(" ")[0] ?? "", ...source];
  const { code, stdout } = await run("ip", args, { allowFailure: true });
  if (code === NO_ROUTE || /\blinkdown\b/.test(stdout)) return true;

  // The kernel does not mark the routes of a bridge that has lost only its uplinks.
  const [device, other] = stdout.match(/(?<=\bdev )\S+/g) ?? [];
  return device !== undefined && other === undefined && (await network.read(device))?.hasCarrier === false;
}

/**
 * Called before each demotion of this node. Resolves with whether a lost carrier is its cause, and has cut off all
 * replicas too.
 */
export async function checkCutOff(ctx: Primary, { cutOff = [] }: Notification): Promise<boolean> {
  await takeCutOff(ctx);
  if (!cutOff.some(({ node }) => node === ctx.node)) return false;

  // A route that cannot be checked counts as up, so that no write is given up.
  for (const { node } of await readPeers(ctx)) if (!(await isRouteDown(ctx, node).catch(() => false))) return false;
  await ctx.state.set(CUT_OFF, "yes");
  return true;
}

/** Returns the result of `checkCutOff` and clears it. Called by the demotion. */
export async function takeCutOff({ state }: Instance): Promise<boolean> {
  if ((await state.get(CUT_OFF)) === undefined) return false;
  await state.remove(CUT_OFF);
  return true;
}

/** Takes the place of `closeRecord`, after the primary's last write. */
export async function recordCutOff(ctx: Instance): Promise<void> {
  ctx.log.warn("No replica can be reached, so one may be promoted without the last writes, as after a crash.");
  await updateRecord(ctx.record, (record) =>
    record?.primary === ctx.node ? { ...record, cutOffAtMs: Date.now() } : undefined,
  ).catch((error: unknown) => ctx.log.warn(`That was not recorded: ${String(error)}`));
}
