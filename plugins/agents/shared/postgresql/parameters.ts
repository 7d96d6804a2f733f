// Parameters and permissions of the PostgreSQL agent.

import { type Context, Duration, type Static, Type } from "systole/sdk";
import { ROUTE_COMMANDS } from "../replication/link-loss.ts";
import { addressParameter, lossParameter } from "../replication/parameters.ts";
import { REPLICATION_PERMISSIONS } from "../replication/peers.ts";

const SSL_MODES = ["disable", "allow", "prefer", "require", "verify-ca", "verify-full"] as const;
const USER_NAME = { title: "the name of a user", pattern: "^[A-Za-z_][\\w.-]*$" };

function path(description: string, example: string, preset?: string) {
  return Type.String({
    description,
    title: `an absolute path, such as ${example}`,
    pattern: "^(/(?!\\.{1,2}(/|$))[^/\\s]+)+$",
    ...(preset === undefined ? {} : { default: preset }),
  });
}

export const parameters = Type.Object({
  dataDirectory: path(
    "Data directory. If it is empty, the primary's data is copied. Its parent must belong to the user",
    "/var/lib/postgresql/15/main",
  ),
  walDirectory: Type.Optional(
    path(
      "Where a copy puts the WAL, with `pg_wal` as a symbolic link to it. Without it, the WAL stays where this node has it",
      "/srv/wal/main",
    ),
  ),
  binaries: path("Directory of the PostgreSQL programs", "/usr/lib/postgresql/15/bin", "/usr/lib/postgresql/15/bin"),
  configuration: Type.Optional(
    path(
      "Configuration file, if it is not in the data directory (as on Debian)",
      "/etc/postgresql/15/main/postgresql.conf",
    ),
  ),
  port: Type.Integer({ description: "TCP port", default: 5432, minimum: 1, maximum: 65_535 }),
  socket: path("Directory of the Unix socket", "/var/run/postgresql", "/var/run/postgresql"),
  addresses: addressParameter(),
  synchronous: Type.Optional(
    Type.Enum(["on", "preferred", "off"], {
      description:
        "`on`: each commit waits for one standby. `preferred`: the same, but not while no standby is in sync. Without it, `synchronous_standby_names` counts as you set it",
    }),
  ),
  maxLag: Duration("With asynchronous replication, a standby that may lack writes older than this is not promoted", {
    defaultMs: 20_000,
  }),
  maxLagBytes: Type.Integer({
    description: "The same in bytes of WAL, as of the primary's last monitor",
    default: 16 * 1024 * 1024,
    minimum: 0,
  }),
  takeDataOf: lossParameter(),
  user: Type.String({
    description: "User to run as, and a superuser of the database that can log in by the local socket",
    ...USER_NAME,
    default: "postgres",
  }),
  replicationUser: Type.Optional(
    Type.String({
      description: "Role that logs in from node to node (`pg_hba.conf`, `.pgpass`). Without it, `user` does",
      ...USER_NAME,
    }),
  ),
  sslmode: Type.Optional(
    Type.Enum(SSL_MODES, { description: "TLS from node to node, as in libpq. Without it, libpq uses `prefer`" }),
  ),
  sslrootcert: Type.Optional(
    path(
      "Certificate authority for `verify-ca` and `verify-full`. Without it, `~/.postgresql/root.crt` of `user`",
      "/etc/postgresql/ca.crt",
    ),
  ),
  killAfter: Duration("Time for a clean shutdown, after which the server is killed unless it is saving data", {
    defaultMs: 30_000,
  }),
});

export const permissions = {
  run: [
    "{binaries}/psql -XAtq -d * -c *",
    "{binaries}/pg_isready -q -d * -t *",
    "{binaries}/pg_controldata {dataDirectory}",
    "{binaries}/postgres -C * -D {dataDirectory} ...",
    "touch {dataDirectory}/standby.signal",
    "touch {dataDirectory}/pg_wal/archive_status/* ...",
    "rm -f {dataDirectory}/pg_wal/archive_status/* ...",
    "dd of={dataDirectory}/pg_wal/*.history conv=fsync status=none",
    "rm -f {dataDirectory}/pg_wal/*.history",
    "find {dataDirectory}/pg_wal/* -maxdepth 1 -name * -printf *",
    "od -An -tu4 -N4 -j* {dataDirectory}/pg_wal/*",
    "pgrep -f -P * walsender",
    "rm -f {dataDirectory}/recovery.signal",
    "rm -f {dataDirectory}/standby.signal",
    "dd of={dataDirectory}/postgresql.auto.conf.new conv=fsync status=none",
    "mv -T {dataDirectory}/postgresql.auto.conf.new {dataDirectory}/postgresql.auto.conf",
    "df --output=avail -B1 * ...",
    "df --output=avail,target -B1 *",
    "stat -c %i:%W {dataDirectory}/global/pg_control",
    "stat -L -c %d:%i /proc/*/cwd {dataDirectory}",
    "rm -f {dataDirectory}/postmaster.pid",
    "{binaries}/pg_ctl stop -D {dataDirectory} -m * -t *",
    "find -L {dataDirectory}/pg_tblspc -mindepth 1 -maxdepth 1 ( -type l -o -empty )",
    "realpath -m *",
    "mountpoint -q *",
    "test -e *",
    "test -w *",
    "ls -A *",
    "du -sb *",
    "rm -rf *.systole-copy",
    "rmdir *",
    "mv -T * *.kept-*",
    "mv -T *.systole-copy *",
    "ln -sfT *.kept-* *.kept-*/pg_*",
    "ln -sfT * *.systole-copy/pg_*",
    "sync *",
    ...ROUTE_COMMANDS,
  ],
  daemon: [
    "{binaries}/postgres -D {dataDirectory} -p {port} ...",
    "{binaries}/pg_rewind -R --target-pgdata={dataDirectory} --source-server=*",
    "{binaries}/pg_rewind -R --target-pgdata={dataDirectory} --source-server=* --config-file={configuration}",
    "{binaries}/pg_basebackup -d * -X stream -c fast -D *.systole-copy ...",
    "sleep infinity",
  ],
  user: ["{user}"],
  read: [
    "{dataDirectory}/PG_VERSION",
    "{dataDirectory}/postgresql.auto.conf",
    "{dataDirectory}/standby.signal",
    "{dataDirectory}/recovery.signal",
    "{dataDirectory}/backup_label",
    "{dataDirectory}/*.history",
    "{dataDirectory}/global/pg_control",
    "{dataDirectory}/postmaster.pid",
    "/proc/*/status",
    "/proc/sys/kernel/random/boot_id",
  ],
  ...REPLICATION_PERMISSIONS,
} as const;

export type Parameters = Static<typeof parameters>;
export type Ctx = Context<Parameters, typeof permissions>;
