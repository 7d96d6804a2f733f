// Parameters and permissions of the agent. The defaults are those of Debian's packages.

import { type Context, type Static, Type } from "systole/sdk";

function Path(description: string, preset: string) {
  return Type.String({ description, default: preset, title: "an absolute path", pattern: "^/" });
}

export const parameters = Type.Object({
  dataDirectory: Path("Data directory, which must be initialized. It overrides `datadir`", "/var/lib/mysql"),
  configuration: Path("Option file", "/etc/mysql/my.cnf"),
  socket: Path("Unix socket of the server. It overrides `socket`", "/run/mysqld/mysqld.sock"),
  user: Type.String({ description: "User to run as, and to log in as", default: "mysql", minLength: 1 }),
  program: Type.String({ description: "The server: its name in PATH or its absolute path", default: "mariadbd" }),
});

export const permissions = {
  daemon: ["{program} --defaults-file={configuration} --user={user} --datadir={dataDirectory} --socket={socket}"],
  run: [
    "mariadb-admin --no-defaults --skip-ssl --protocol=socket --socket={socket} --user={user} ping",
    "{program} --defaults-file={configuration} --print-defaults",
    "{program} --defaults-file={configuration} --user={user} --datadir=/nonexistent --help --verbose",
    "tail -n 100 *",
    "install -d -o {user} /run/*",
    "pgrep -x -u {user} mariadbd|mysqld",
    "test /proc/*/cwd -ef {dataDirectory}",
    "test -d /run/*",
    "test -w /*",
  ],
  read: ["{configuration}", "{dataDirectory}/mysql"],
  processes: ["pid *"],
  user: ["{user}"],
} as const;

export type Ctx = Context<Static<typeof parameters>, typeof permissions>;
