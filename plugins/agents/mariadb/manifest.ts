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

const SERVERS = ["{program}", RHEL_PROGRAM].map((program) => `${program} --defaults-file=/*`);

export const permissions = {
  daemon: SERVERS.map((server) => `${server} --user={user} --datadir=/* --socket=/*`),
  run: [
    "mariadb-admin --no-defaults --skip-ssl --protocol=socket --socket=/* --user={user} ping",
    "{program} --version",
    ...SERVERS.map((server) => `${server} --print-defaults`),
    ...SERVERS.map((server) => `${server} --user={user} --datadir=/nonexistent --help --verbose`),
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
