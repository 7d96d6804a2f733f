// The steps in which a PostgreSQL replica falls behind although it works: bulk loads, and a slow replay.

import { setTimeout as sleep } from "node:timers/promises";
import { eventually } from "../../../eventually.ts";
import { type Administrator, REACTION_MS } from "../administrator.ts";
import { PSQL } from "../tools.ts";

/** One transaction with 80 MB of WAL, five times `maxLagBytes`. */
const LOAD = `${PSQL} -c 'DROP TABLE IF EXISTS bulk' \\
  -c "CREATE TABLE bulk AS SELECT repeat('x', 1000) FROM generate_series(1, 80000)"`;
/** For each replica. The load then takes 40 s to replicate, as a much larger one would on a fast link. */
const LINK_MBIT = 16;
/** After the primary's second monitor, and before the load has arrived. */
const CUT_AFTER_MS = [22_000, 32_000] as const;

async function onSlowLink(administrator: Administrator, work: () => Promise<unknown>): Promise<void> {
  const { primary } = administrator;
  const rate = `${LINK_MBIT * administrator.others(primary).length}mbit`;
  await administrator.run(
    primary,
    `limit eth0 to ${rate}`,
    `tc qdisc add dev eth0 root tbf rate ${rate} burst 32k latency 30ms`,
  );
  await work().finally(() => administrator.run(primary, "lift the limit", "tc qdisc del dev eth0 root"));
}

/** With synchronous replication, a replica must take over while the primary's machine is off. */
async function losePrimary(administrator: Administrator): Promise<void> {
  const { primary } = administrator;
  const { rig, kind, observer } = administrator.site;
  await administrator.powerOff(primary);
  if (kind.isAsynchronous) return;

  const hasFailedOver = () => (observer.primary() ?? primary) !== primary;
  await eventually(hasFailedOver, "a failover", { timeoutMs: REACTION_MS }).catch(async () => {
    rig.journal.finding("no replica has taken over from the lost primary");
    rig.journal.note((await rig.operate("systole status")).out);
  });
}

/** With `preferred`, commits wait for a replica only from the first monitor after its return. */
async function awaitSynchronousReplicas({ site }: Administrator): Promise<void> {
  if (site.kind.isAsynchronous) return;

  const query = "SELECT count(*) FROM pg_stat_replication WHERE sync_state = 'quorum';";
  const areAll = async () => Number((await site.rig.request(query)).out) === site.rig.machines.length - 1;
  await eventually(areAll, "commits wait for the replicas", { timeoutMs: REACTION_MS });
}

export async function bulkLoad(administrator: Administrator): Promise<void> {
  const load = () => administrator.run(administrator.primary, "load a table", LOAD);
  await (administrator.random.chance(0.5) ? onSlowLink(administrator, load) : load());
  administrator.expectedPrimary = administrator.primary;
}

export async function bulkLoadWithFailover(administrator: Administrator): Promise<void> {
  const { primary, random } = administrator;
  await awaitSynchronousReplicas(administrator);

  await onSlowLink(administrator, async () => {
    // The power cut does not reach the administrator's client.
    const load = administrator.run(primary, "load a table", LOAD).catch(() => {});
    await sleep(random.between(...CUT_AFTER_MS));
    await losePrimary(administrator);
    await load;
  });
}

/** A replica that starts with WAL to replay connects only afterwards. The delay stands for much WAL. */
export async function slowReplayWithFailover(administrator: Administrator): Promise<void> {
  const { replica, site } = administrator;
  const alter = (change: string) => `${PSQL} -c "ALTER SYSTEM ${change}" -c 'SELECT pg_reload_conf()'`;
  const isUp = async () => (await site.rig.roleOf(replica)) !== undefined;

  await administrator.run(replica, "delay the replay", alter("SET recovery_min_apply_delay = '1h'"));
  await administrator.awaitWrites();
  await administrator.command(`systole standby ${replica.node.name} --wait --yes`);
  await administrator.command(`systole online ${replica.node.name}`);
  await eventually(isUp, "the replica has restarted");

  // The primary's monitor has to see that the replica is not connected.
  await sleep(CUT_AFTER_MS[0]);
  await losePrimary(administrator);

  const reset = alter("RESET recovery_min_apply_delay");
  await eventually(() => administrator.run(replica, "end the delay", reset), "the end of the delay");
}
