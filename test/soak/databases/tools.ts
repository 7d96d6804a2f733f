// The shell scripts with which an administrator handles a database server without the cluster.

import { POWER_MARKER } from "../../lab/machine.ts";
import { adminCommand, PGDATA, POSTGRESQL, POSTGRESQL_BIN, REDIS } from "./database.ts";
import type { Host } from "./host.ts";

export interface Tools {
  readonly stop: string;
  /** `primary`: the server to follow, if this one is a replica. */
  start(machine: Host, primary?: Host): string;
  readonly promote: string;
  /** Lets a primary without replicas acknowledge writes. */
  readonly writeAlone: string;
  /** A shell pattern for the paths of the kept copies. */
  readonly keptCopies: string;
  /** Starts a server on a duplicate of a kept copy, and prints its numbers. */
  readKept(path: string): string;
}

export const AS_POSTGRES = "runuser -u postgres --";
const SCRATCH = "/srv/scratch";
const PG_CTLCLUSTER = "pg_ctlcluster --skip-systemctl-redirect 15 main";
const PG_CTL = `${AS_POSTGRES} ${POSTGRESQL_BIN}/pg_ctl -s`;
export const PSQL = adminCommand(POSTGRESQL, "127.0.0.1");
const REDIS_CLI = adminCommand(REDIS, "127.0.0.1");

/** A power cut must also end a server that was started by hand. `pg_ctlcluster` passes on only what this file sets. */
export function powerScript(directory: string): string {
  return `echo "${POWER_MARKER} = '${directory}'" > /etc/postgresql/15/main/environment`;
}

/** Without `standby.signal`, the server replays all WAL that the copy has before it admits a client. */
function readKeptDirectory(path: string): string {
  return `rm -rf ${SCRATCH}; cp -a ${path} ${SCRATCH}; cd ${SCRATCH}
rm -f standby.signal recovery.signal postmaster.pid postgresql.auto.conf
echo 'local all all peer' > pg_hba.conf
printf '%s\\n' "listen_addresses = ''" "unix_socket_directories = '${SCRATCH}'" 'wal_level = logical' 'hot_standby = off' > postgresql.conf
trap '${PG_CTL} -D . -m immediate stop || true; tail -5 scratch.log >&2; rm -rf ${SCRATCH}' EXIT
${PG_CTL} -D . -l scratch.log start
until ${AS_POSTGRES} ${POSTGRESQL_BIN}/pg_isready -q -h ${SCRATCH}; do test -e postmaster.pid; sleep 0.2; done
${AS_POSTGRES} ${POSTGRESQL_BIN}/psql -XAtq -h ${SCRATCH} -c 'SET statement_timeout = 0' -c 'SELECT n FROM public.writes'`;
}

export const POSTGRESQL_TOOLS: Tools = {
  stop: `${PG_CTLCLUSTER} stop`,
  start: ({ node }) => `${powerScript(node.directory)}\n${PG_CTLCLUSTER} start`,
  promote: `${PG_CTL} -D ${PGDATA} promote`,
  writeAlone: `test -z "$(${PSQL} -c 'SHOW synchronous_standby_names')" ||
  ${PSQL} -c "ALTER SYSTEM SET synchronous_standby_names = ''" -c 'SELECT pg_reload_conf()'`,
  keptCopies: `${PGDATA}.kept-*`,
  readKept: readKeptDirectory,
};

/** A directory holds an append-only file, and a plain file a snapshot. */
function readKeptFile(path: string): string {
  const cli = `redis-cli -s ${SCRATCH}/socket`;
  return `rm -rf ${SCRATCH}; mkdir ${SCRATCH}; cd ${SCRATCH}
if test -d ${path}; then cp -r ${path} appendonlydir; log=yes; else cp ${path} dump.rdb; log=no; fi
redis-server --port 0 --unixsocket ${SCRATCH}/socket --save '' --appendonly $log >&2 & server=$!
trap 'kill -KILL $server; rm -rf ${SCRATCH}' EXIT
until test "$(${cli} PING 2>&1)" = PONG; do kill -0 $server; sleep 0.2; done
${cli} ${REDIS.requests.list}`;
}

export const REDIS_TOOLS: Tools = {
  stop: `pid=$(cat ${REDIS.pidFile}); kill "$pid"; while grep -qs '^State:.[^Z]' /proc/$pid/status; do sleep 0.1; done`,
  // A process title would overwrite the variable by which a power cut finds the server.
  start: ({ node }, primary) => `${POWER_MARKER}=${node.directory} runuser -u redis -- \\
  redis-server ${REDIS.configuration} --set-proc-title no ${primary ? `--replicaof ${primary.address} 6379` : ""}
until test "$(${REDIS_CLI} PING 2>&1)" = '"PONG"'; do sleep 0.1; ((SECONDS < 30)); done`,
  promote: `${REDIS_CLI} -e REPLICAOF NO ONE`,
  writeAlone: `${REDIS_CLI} -e CONFIG SET min-replicas-to-write 0`,
  keptCopies: `${REDIS.disk}/*.kept-*`,
  readKept: readKeptFile,
};
