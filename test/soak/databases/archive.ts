// PostgreSQL's WAL archive, which all machines share, and the restore from it that ends a soak.

import { eventually } from "../../eventually.ts";
import { shareDirectory } from "../../lab/mounts.ts";
import { POSTGRESQL_BIN } from "./database.ts";
import type { Host } from "./host.ts";
import type { Rig } from "./rig.ts";
import type { Setting, Topic } from "./settings.ts";
import { AS_POSTGRES } from "./tools.ts";

export interface Backup {
  /** Called before the first round. */
  take(rig: Rig, primary: Host): Promise<void>;
  /** Called when the client has stopped. Resolves with the numbers in the restored database. */
  restore(rig: Rig): Promise<ReadonlySet<number>>;
}

export const ARCHIVE = "/srv/archive";
export const BACKUP = "/srv/backup";

/** A file appears only when it is complete. Most segments end in zeros. */
const COPY = `t=$(mktemp -p ${ARCHIVE} .XXXXXX) && cp --sparse=always %p $t && mv $t ${ARCHIVE}/%f`;
/** As the manual demands: the same file again is a success, and another one of that name a failure. */
const STORE = `if test -e ${ARCHIVE}/%f; then cmp %p ${ARCHIVE}/%f; else ${COPY}; fi`;

function archiving(name: string, mode: "on" | "always", command: string, ...more: readonly string[]): Setting {
  return {
    name,
    beforeRecipe: (cluster) => shareDirectory(cluster, ARCHIVE, "postgres"),
    configuration: [`archive_mode = ${mode}`, `archive_command = '${command}'`, ...more],
  };
}

export const ARCHIVING: Topic = [
  archiving("archive", "on", STORE),
  archiving("slow-archive", "on", `sleep 3; ${STORE}`, "archive_timeout = 15s"),
  archiving("archive-with-restore-command", "on", STORE, `restore_command = 'cp ${ARCHIVE}/%f %p'`),
  archiving("archive-always", "always", `test -e ${ARCHIVE}/%f || { ${COPY}; }`),
];

/** A server of its own, which has nothing but the backup and the archive. It runs on a copy, so it can be repeated. */
const RESTORE = `rm -rf /srv/restored; cp -a ${BACKUP} /srv/restored; cd /srv/restored
: > postgresql.auto.conf
echo 'local all all peer' > pg_hba.conf
cat > postgresql.conf <<'END'
restore_command = 'cp ${ARCHIVE}/%f %p'
listen_addresses = ''
unix_socket_directories = '/srv/restored'
hot_standby = off
wal_level = logical
END
${AS_POSTGRES} touch recovery.signal
trap '${AS_POSTGRES} ${POSTGRESQL_BIN}/pg_ctl -s -D . -m immediate stop; cat restore.log >&2' EXIT
${AS_POSTGRES} ${POSTGRESQL_BIN}/pg_ctl -s -D . -l restore.log start
until ${AS_POSTGRES} ${POSTGRESQL_BIN}/pg_isready -q -h /srv/restored; do test -e postmaster.pid; sleep 0.5; done
${AS_POSTGRES} ${POSTGRESQL_BIN}/psql -XAtq -h /srv/restored -c 'SET statement_timeout = 0' -c 'SELECT n FROM public.writes'`;

/** The segments that the primary still has to archive. */
const BACKLOG = "SELECT count(*) FROM pg_ls_archive_statusdir() WHERE name LIKE '%.ready';";

export const archive: Backup = {
  async take({ cluster }, { node }) {
    await shareDirectory(cluster, BACKUP, "postgres");
    // Without WAL of its own, it depends on the archive from its first byte.
    const options = `-h /run/postgresql -D ${BACKUP} -X none -c fast --no-sync`;
    await cluster.sh(node, `chmod 700 ${BACKUP}; ${AS_POSTGRES} ${POSTGRESQL_BIN}/pg_basebackup ${options}`);
  },

  async restore(rig) {
    const { cluster, journal } = rig;
    const first = cluster.node("n1");
    await eventually(async () => (await rig.request("SELECT pg_switch_wal();")).code === 0, "the last segment");
    await eventually(async () => (await rig.request(BACKLOG)).out.trim() === "0", "the archive has all segments");
    journal.note(`the archive: ${(await cluster.sh(first, `ls ${ARCHIVE}`)).replaceAll("\n", " ")}`);

    const { out, err } = await cluster.attempt(first, RESTORE);
    journal.note(`the end of the restore's log:\n${err.trimEnd().split("\n").slice(-12).join("\n")}`);
    return new Set(out.match(/^\d+$/gm)?.map(Number));
  },
};
