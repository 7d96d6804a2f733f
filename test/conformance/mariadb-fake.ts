// MariaDB 10.11 for a fake world. The server is the world's daemon.

import { createFakeWorld, type FakeWorld, type ScriptedRun, type TruthfulService } from "systole/sdk/testing";
import { withSystemCalls } from "./system-calls-fake.ts";

const SOCKET = "/run/mysqld/mysqld.sock";
/** Stands for crash recovery, during which the socket is closed. */
const RECOVERY_MS = 50;

const ERRORS = {
  closed: `Can't connect to local server through socket '${SOCKET}' (2)`,
  tls: "TLS/SSL error: tlsv1 alert protocol version",
  login: "Access denied for user 'mysql'@'localhost'",
  connections: "Too many connections",
} as const;

export function mariadbService(): TruthfulService {
  let refusal: "login" | "connections" | undefined;
  let opensAtMs: number | undefined;

  // The server offers only a version of TLS that the client refuses.
  const admin: ScriptedRun = (args) => {
    opensAtMs = world.daemon() && (opensAtMs ?? world.nowMs() + RECOVERY_MS);
    const whenOpen = args.includes("--skip-ssl") ? refusal : "tls";
    const error = opensAtMs === undefined || world.nowMs() < opensAtMs ? "closed" : whenOpen;
    if (error === undefined) return { stdout: "mysqld is alive\n" };

    const stderr = `\u0007mariadb-admin: connect to server at 'localhost' failed\nerror: '${ERRORS[error]}'\n`;
    return { code: error === "closed" || error === "tls" ? 1 : 0, stderr };
  };

  const world: FakeWorld = createFakeWorld({
    commands: {
      "mariadb-admin": admin,
      mariadbd: () => ({}),
      pgrep: () => ({ code: 1 }),
      find: () => ({}),
      grep: () => ({ code: 1 }),
    },
    files: { "/etc/mysql/my.cnf": "[mysqld]\n", "/var/lib/mysql/mysql/db.frm": "" },
  });
  return {
    world: withSystemCalls(world, () => ({ canAccess: async () => true })),
    state: () => (world.daemon() === undefined ? "stopped" : "running"),
    busy(how) {
      refusal = how;
    },
    save() {},
  };
}
