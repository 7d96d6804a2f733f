// The steps in which the administrator promotes or restarts a server by hand.

import { eventually } from "../../../eventually.ts";
import { type Administrator, REACTION_MS } from "../administrator.ts";
import type { Host } from "../host.ts";

export interface Promotion {
  readonly cleansUp: boolean;
  /** The replica is restarted by hand first, as for a minor upgrade. */
  readonly restartsFirst?: boolean;
  /** The old primary is stopped only when both have taken writes. */
  readonly overlaps?: boolean;
}

function restartScript({ site, primary }: Administrator, machine: Host): string {
  const { tools } = site.kind;
  return `${tools.stop}\n${tools.start(machine, machine === primary ? undefined : primary)}`;
}

async function restart(administrator: Administrator, machine: Host): Promise<void> {
  await administrator.run(machine, "restart the server", restartScript(administrator, machine));

  const restartedMs = performance.now();
  const replicates = () => administrator.site.observer.hasReplicatedSince(restartedMs);
  await eventually(replicates, "all servers replicate after the restart", { timeoutMs: REACTION_MS });
}

export async function promote(administrator: Administrator, promotion: Promotion): Promise<void> {
  const { primary, replica } = administrator;
  const { kind, observer } = administrator.site;
  const stopPrimary = () => administrator.run(primary, "stop the primary", kind.tools.stop);

  await administrator.beginMaintenance();
  if (promotion.restartsFirst) await restart(administrator, replica);

  if (promotion.overlaps) observer.allowsTwoPrimaries = true;
  else await stopPrimary();
  await administrator.run(replica, "promote the replica", kind.tools.promote);
  await administrator.writeTo(replica);
  if (promotion.overlaps) await stopPrimary();

  if (promotion.cleansUp) await administrator.command(`systole resource cleanup ${kind.database.resource}`);
  await administrator.endMaintenance();
  administrator.expectedPrimary = replica;
}

/** The cluster may demote the server before it has taken a write. */
export async function promoteWithoutMaintenance(administrator: Administrator): Promise<void> {
  const { replica } = administrator;
  const { rig, kind, observer, direct } = administrator.site;
  observer.allowsTwoPrimaries = true;

  direct.open(replica);
  const { code, err } = await rig.cluster.attempt(replica.node, `${kind.tools.promote}\n${kind.tools.writeAlone}`);
  rig.journal.note(`administrator on ${replica.node.name}: promote the replica: exit ${code} ${err}`);

  const isDemoted = async () => (await rig.roleOf(replica)) !== "primary";
  await eventually(isDemoted, "the cluster demotes the second primary", { timeoutMs: REACTION_MS });
  administrator.expectedPrimary = administrator.primary;
}

export async function restartInMaintenance(administrator: Administrator): Promise<void> {
  const { primary, replica, random } = administrator;

  await administrator.beginMaintenance();
  for (const machine of random.pick([[primary], [replica], [replica, primary]])) await restart(administrator, machine);

  await administrator.endMaintenance();
  administrator.expectedPrimary = primary;
}

/** The cluster may act between the stop and the start, so the start may fail, or create a second primary. */
export async function restartWithoutMaintenance(administrator: Administrator): Promise<void> {
  const { rig, observer } = administrator.site;
  const machine = administrator.random.pick([administrator.primary, administrator.replica]);
  observer.allowsTwoPrimaries = true;

  // To the cluster this is a crash, which a failover may follow.
  administrator.isInCharge = false;
  rig.onCrash(machine);

  const { code, err } = await rig.cluster.attempt(machine.node, restartScript(administrator, machine));
  rig.journal.note(`administrator on ${machine.node.name}: restart the server: exit ${code} ${err}`);
}
