// The steps in which the administrator restores a PostgreSQL base backup.

import { eventually } from "../../../eventually.ts";
import { type Administrator, REACTION_MS } from "../administrator.ts";
import { ARCHIVE, BACKUP } from "../archive.ts";
import { PGDATA, POSTGRESQL_BIN } from "../database.ts";
import type { Host } from "../host.ts";
import { AS_POSTGRES, POSTGRESQL_TOOLS, PSQL } from "../tools.ts";

/** The archive lies on a disk that all machines share. */
const RECENT_BACKUP = `${ARCHIVE}/.backup`;

async function takeBackup(administrator: Administrator): Promise<void> {
  const options = `-h /run/postgresql -D ${RECENT_BACKUP} -X stream -c fast --no-sync`;
  const script = `rm -rf ${RECENT_BACKUP}; ${AS_POSTGRES} ${POSTGRESQL_BIN}/pg_basebackup ${options}`;
  await administrator.run(administrator.primary, "take a base backup", script);
  await administrator.awaitWrites();
}

function restoreScript(backup: string): string {
  return `rm -rf ${PGDATA}; cp -a ${backup} ${PGDATA}`;
}

/** The backup is from this round, or from before the first. That one has no WAL, and may be from a dead timeline. */
export async function restoreOnReplica(administrator: Administrator): Promise<void> {
  const { replica, random } = administrator;
  const backup = random.pick([BACKUP, RECENT_BACKUP]);
  const signal = random.chance(0.5) ? `${AS_POSTGRES} touch ${PGDATA}/standby.signal` : "";
  const what = `restore ${backup} ${signal === "" ? "without" : "with"} standby.signal`;
  const restore = () => administrator.run(replica, what, `${restoreScript(backup)}\n${signal}`);
  if (backup === RECENT_BACKUP) await takeBackup(administrator);

  if (random.chance(0.5)) {
    await administrator.powerOff(replica);
    await restore();
    await administrator.powerOn(replica);
  } else {
    await administrator.beginMaintenance();
    await administrator.run(replica, "stop the replica", POSTGRESQL_TOOLS.stop);
    await restore();
    await administrator.endMaintenance();
  }
  administrator.expectedPrimary = administrator.primary;
}

/** Resolves with the name of a restore point that is in the archive, and that acknowledged rows follow. */
async function createTarget(administrator: Administrator): Promise<string> {
  const { primary, site } = administrator;
  const target = `row-${site.writer.sent}`;
  const script = `${PSQL} -c "SELECT pg_walfile_name(pg_create_restore_point('${target}'))" -c 'SELECT pg_switch_wal()'`;
  const [segment] = (await administrator.run(primary, `create the restore point ${target}`, script)).split("\n");

  await eventually(() => site.rig.cluster.sh(primary.node, `test -e ${ARCHIVE}/${segment}`), `${segment} is archived`);
  await administrator.awaitWrites();
  return target;
}

async function recoverTo(administrator: Administrator, machine: Host, target: string): Promise<void> {
  const settings = Object.entries({
    restore_command: `cp ${ARCHIVE}/%f %p`,
    recovery_target_name: target,
    recovery_target_timeline: "current",
    recovery_target_action: "promote",
  });
  const script = `${restoreScript(RECENT_BACKUP)}
cat >> ${PGDATA}/postgresql.auto.conf <<'END'
${settings.map(([name, value]) => `${name} = '${value}'`).join("\n")}
END
${AS_POSTGRES} touch ${PGDATA}/recovery.signal
${POSTGRESQL_TOOLS.start(machine)}`;
  await administrator.run(machine, `recover to ${target}`, script);

  const isPrimary = async () => (await administrator.site.rig.roleOf(machine)) === "primary";
  await eventually(isPrimary, "the recovery has ended", { timeoutMs: REACTION_MS });

  // A replica that is started by hand would obey them.
  const resets = settings.map(([name]) => `-c 'ALTER SYSTEM RESET ${name}'`);
  await administrator.run(machine, "remove the recovery settings", `${PSQL} ${resets.join(" ")}`);
}

/**
 * The rows after the target are discarded on one node. The primary has stopped cleanly before, so another node has
 * each of them, and must keep it.
 */
export async function recoverToPointInTime(administrator: Administrator, cleansUp: boolean): Promise<void> {
  const { primary, replica, random } = administrator;
  const machine = random.pick([primary, replica]);
  await takeBackup(administrator);
  const target = await createTarget(administrator);

  await administrator.beginMaintenance();
  for (const stopped of new Set([primary, machine]))
    await administrator.run(stopped, "stop the server", POSTGRESQL_TOOLS.stop);
  await recoverTo(administrator, machine, target);
  await administrator.writeTo(machine);

  if (cleansUp) await administrator.command("systole resource cleanup db");
  await administrator.endMaintenance();
  administrator.expectedPrimary = machine;
}
