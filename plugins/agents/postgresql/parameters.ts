// Parameters and permissions of the PostgreSQL agent.

import { type Context, Duration, type Static, Type } from "systole/sdk";
import { DISK_PERMISSIONS } from "../shared/disks.ts";
import { LINK_READS, ROUTE_COMMANDS } from "../shared/replication/link-loss.ts";
import { addressParameter, lossParameter } from "../shared/replication/parameters.ts";
import { REPLICATION_PERMISSIONS } from "../shared/replication/peers.ts";
import { SiteDefaults } from "../shared/site-defaults.ts";

const SSL_MODES = ["disable", "allow", "prefer", "require", "verify-ca", "verify-full"] as const;
const USER_NAME = { title: "the name of a user", pattern: "^[A-Za-z_][\\w.-]*$" };

/** The parameters whose defaults depend on the node. */
export const Installation = Type.Object({
  binaries: Type.String(),
  configuration: Type.Optional(Type.String()),
  port: Type.Integer(),
  socket: Type.String(),
});
export type Installation = Static<typeof Installation>;

export const FIXED_DEFAULTS: Installation = {
  binaries: "/usr/lib/postgresql/15/bin",
  port: 5432,
  socket: "/var/run/postgresql",
};

/**
 * The program directories of a version, in the packages of Debian and Ubuntu and in the PostgreSQL project's RPMs.
 * RHEL's own package uses /usr/bin.
 */
export function versionDirectories(version: number | "*"): string[] {
  return [`/usr/lib/postgresql/${version}/bin`, `/usr/pgsql-${version}/bin`];
}

const PACKAGE_DIRECTORIES = [...versionDirectories("*"), "/usr/bin"];

function programs(...commands: readonly string[]): string[] {
  return ["{binaries}", ...PACKAGE_DIRECTORIES].flatMap((directory) =>
    commands.map((command) => `${directory}/${command}`),
  );
}

function path(description: string, example: string) {
  return Type.String({
    description,
    title: `an absolute path, such as ${example}`,
    pattern: "^(/(?!\\.{1,2}(/|$))[^/\\s]+)+$",
  });
}

/** In the home directories that the packages give their user. */
export const PASSWORD_FILES = ["/var/lib/postgresql/.pgpass", "/var/lib/pgsql/.pgpass"];

export const parameters = Type.Object({
  dataDirectory: path(
    "Data directory. If it is empty, the primary's data is copied. To replace existing data, `user` needs write access to its parent",
    "/var/lib/postgresql/15/main",
  ),
  walDirectory: Type.Optional(
    path(
      "Where a copy puts the WAL, with `pg_wal` as a symbolic link to it. Without it, the WAL stays where this node has it",
      "/srv/wal/main",
    ),
  ),
  binaries: Type.Optional(
    path(
      "Directory of the PostgreSQL programs. Without it, the agent uses the installed version that matches the data",
      FIXED_DEFAULTS.binaries,
    ),
  ),
  configuration: Type.Optional(
    path(
      "Configuration file, if it is not in the data directory (as on Debian)",
      "/etc/postgresql/15/main/postgresql.conf",
    ),
  ),
  port: Type.Optional(
    Type.Integer({
      description: "TCP port. Without it, see `siteDefaults`, or else 5432",
      minimum: 1,
      maximum: 65_535,
    }),
  ),
  socket: Type.Optional(
    path(
      "Directory of the Unix socket. Without it, see `siteDefaults`, or else `/var/run/postgresql`",
      FIXED_DEFAULTS.socket,
    ),
  ),
  siteDefaults: SiteDefaults("`configuration`, `port` and `socket`"),
  addresses: addressParameter(),
  synchronous: Type.Optional(
    Type.Enum(["on", "preferred", "off"], {
      description:
        "`on`: each commit waits for one standby. `preferred`: the same, but only while a standby keeps receiving. `off`: none waits. Without it, `preferred`, unless you have set `synchronous_standby_names`",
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
    ...programs(
      "psql -XAtq -d * -c *",
      "pg_isready -q -d * -t *",
      "pg_controldata {dataDirectory}",
      "pg_waldump -p {dataDirectory}/pg_wal ...",
      "pg_ctl stop -D {dataDirectory} -m * -t *",
      "postgres -C * -D {dataDirectory} ...",
      "postgres -V",
    ),
    "find {dataDirectory}/pg_wal/* -maxdepth 1 -name * -printf *",
    "pgrep -f -P * *",
    "pgrep -x -u {user} postgres|postmaster",
    "kill -TERM * ...",
    "kill -KILL * ...",
    "find -L {dataDirectory}/pg_tblspc -mindepth 1 -maxdepth 1 ( -type l -o -empty )",
    "find -L {dataDirectory}/base {dataDirectory}/global {dataDirectory}/pg_* {dataDirectory}/pg_* {dataDirectory}/pg_* {dataDirectory}/pg_* {dataDirectory}/pg_* {dataDirectory}/pg_* -regextype posix-extended ! -regex * -prune -o ! ( -readable -writable ) -print -prune",
    "mountpoint -q *",
    "find * -maxdepth 1 -type d -name pg_*",
    "find * ! -type l ! -readable",
    "find * -type d ! -writable",
    "find * -mindepth 2 -maxdepth 2 -path *.kept-*/PG_VERSION",
    "find {dataDirectory}/* ( -type l -o -type f ! -writable ) -delete",
    "ss -Hltnp",
    ...ROUTE_COMMANDS,
  ],
  daemon: [
    ...programs(
      "postgres -D {dataDirectory} -p * ...",
      "pg_rewind -R --target-pgdata={dataDirectory} --source-server=* ...",
      "pg_basebackup -d * -X stream -c fast -D *.systole-copy ...",
    ),
    "sleep infinity",
  ],
  user: ["{user}"],
  // To find the server that listens there (adoption.ts).
  unix: ["{socket}/.s.PGSQL.*", "/tmp/.s.PGSQL.*", "/run/*/.s.PGSQL.*", "/var/run/*/.s.PGSQL.*"],
  read: [
    "{dataDirectory}",
    "{dataDirectory}/PG_VERSION",
    "{dataDirectory}/postgresql.auto.conf",
    "{dataDirectory}/standby.signal",
    "{dataDirectory}/recovery.signal",
    "{dataDirectory}/backup_label",
    "{dataDirectory}/*.history",
    "{dataDirectory}/global/pg_control",
    "{dataDirectory}/postmaster.pid",
    "{dataDirectory}/**",
    "{configuration}",
    "{sslrootcert}",
    "/etc/postgresql/**",
    "/etc/ssl/certs/*",
    "/etc/ssl/private/ssl-cert-snakeoil.key",
    "/etc/pki/tls/certs/*",
    ...PASSWORD_FILES,
    ...PACKAGE_DIRECTORIES.map((directory) => `${directory}/postgres`),
    DISK_PERMISSIONS.read,
    "content /**",
    "/proc/*/status",
    "/proc/sys/kernel/random/boot_id",
  ],
  write: [
    DISK_PERMISSIONS.write,
    "createFile {dataDirectory}/standby.signal",
    "createFile {dataDirectory}/pg_wal/archive_status/*",
    "overwrite {dataDirectory}/pg_wal/*.history",
    "overwrite {dataDirectory}/postgresql.auto.conf.new",
    "move {dataDirectory}/postgresql.auto.conf.new -> {dataDirectory}/postgresql.auto.conf",
    "unlink {dataDirectory}/pg_wal/archive_status/*",
    "unlink {dataDirectory}/pg_wal/*.history",
    "unlink {dataDirectory}/recovery.signal",
    "unlink {dataDirectory}/standby.signal",
    "removeEmptyDirectory /**",
    "removeTree /**/*.systole-copy/**",
    "removeTree /**/*.systole-files",
    "removeTree {dataDirectory}/*",
    "removeTree {dataDirectory}/pg_wal/*",
    "removeTree {dataDirectory}/pg_tblspc/*/*",
    "createDirectory /**/*.kept-*",
    "createDirectory /**/*.systole-files",
    "move /** -> /**/*.kept-*/**",
    "move /**/*.systole-copy -> /**",
    "symbolicLink /**/*.kept-* -> /**/*.kept-*/pg_*/**",
    "symbolicLink /** -> /**/*.systole-copy/pg_*/**",
    "changeMode {dataDirectory}/**",
    "changeMode /**/*.systole-files/**",
    "copyTree {dataDirectory}/* -> /**/*.systole-files/*",
    "copyTree {dataDirectory}/* -> /**/*.kept-*/*",
    "copyTree /**/*.systole-files/* -> /**",
  ],
  network: LINK_READS,
  ...REPLICATION_PERMISSIONS,
} as const;

export type Parameters = Static<typeof parameters>;
/** The context as the node passes it, before site/defaults.ts has completed the parameters. */
export type GivenCtx = Context<Parameters, typeof permissions>;
export type Ctx = Context<Parameters & Installation, typeof permissions>;
