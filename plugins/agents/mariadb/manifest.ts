// Parameters and permissions of the MariaDB agent.

import { type Context, type Static, Type } from "systole/sdk";
import { DISK_PERMISSIONS } from "../shared/disks.ts";
import { RUNTIME_DIRECTORY_PERMISSION } from "../shared/runtime-directory.ts";
import { SiteDefaults } from "../shared/site-defaults.ts";
import { WORKER_PERMISSIONS } from "../shared/workers.ts";

/** The defaults without `siteDefaults`. Existing resources rely on them, so they must never change. */
export const FIXED_DEFAULTS = { dataDirectory: "/var/lib/mysql", socket: "/run/mysqld/mysqld.sock" } as const;
/** The main option file of Debian and Ubuntu, and that of RHEL. */
export const OPTION_FILES = ["/etc/mysql/my.cnf", "/etc/my.cnf"] as const;
export const RHEL_PROGRAM = "/usr/libexec/mariadbd";

function Path(summary: string, fixedDefault: string) {
  const description = `${summary}. Without \`siteDefaults\`, the default is \`${fixedDefault}\``;
  return Type.Optional(Type.String({ description, title: "an absolute path", pattern: "^/" }));
}

export const parameters = Type.Object({
  dataDirectory: Path(
    "Data directory, which must be initialized. It overrides `datadir`",
    FIXED_DEFAULTS.dataDirectory,
  ),
  configuration: Path("Option file", OPTION_FILES[0]),
  socket: Path("Unix socket of the server. It overrides `socket`", FIXED_DEFAULTS.socket),
  siteDefaults: SiteDefaults("`dataDirectory` and `socket`"),
  user: Type.String({ description: "User to run as, and to log in as", default: "mysql", minLength: 1 }),
  program: Type.String({ description: "The server: its name in PATH or its absolute path", default: "mariadbd" }),
});

export const SYNC_BINLOG = "--sync-binlog=1";
/** Prints the built-in values. Without `--skip-grant-tables`, the server would open tables in its data directory. */
export const SHOW_BUILT_IN = ["--skip-grant-tables", "--help", "--verbose"] as const;

const PROGRAMS = ["{program}", RHEL_PROGRAM];
const SERVERS = PROGRAMS.map((program) => `${program} --defaults-file=/*`);
const STARTS = SERVERS.map((server) => `${server} --user={user} --datadir=/* --socket=/*`);
const BARE_SERVERS = PROGRAMS.flatMap((program) => [
  `${program} --no-defaults`,
  `${program} --no-defaults --basedir=/*`,
]);

export const permissions = {
  daemon: STARTS.flatMap((start) => [start, `${start} ${SYNC_BINLOG}`]),
  run: [
    "mariadb-admin --no-defaults --skip-ssl --protocol=socket --socket=/* --user={user} ping",
    "{program} --version",
    ...SERVERS.map((server) => `${server} --print-defaults`),
    ...SERVERS.map((server) => `${server} --user={user} --datadir=/nonexistent --help --verbose`),
    ...BARE_SERVERS.map((server) => `${server} --user={user} ${SHOW_BUILT_IN.join(" ")}`),
    "pgrep -x -u {user} mariadbd|mysqld",
    "find /* -maxdepth 2 -type l -printf %p\\t%l\\n",
    "grep -rh --include=*.isl ^/ /*",
    WORKER_PERMISSIONS.run,
  ],
  read: [
    "{configuration}",
    ...OPTION_FILES,
    "/etc/mysql/**",
    "/etc/my.cnf.d/**",
    RHEL_PROGRAM,
    DISK_PERMISSIONS.read,
    "content /**",
  ],
  write: [DISK_PERMISSIONS.write, RUNTIME_DIRECTORY_PERMISSION],
  record: true,
  processes: ["pid *"],
  user: ["{user}"],
} as const;

export type Ctx = Context<Static<typeof parameters>, typeof permissions>;
