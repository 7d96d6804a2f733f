// Database-specific parts: the recipe, and the client's reads and writes. Names, addresses and the password come from the recipes.

import type { Session } from "../../lab/session.ts";

export const VIRTUAL_IP = "192.0.2.10";
export const POSTGRESQL_BIN = "/usr/lib/postgresql/15/bin";
export const PASSWORD = "my-password";
const PGDATA = "/var/lib/postgresql/15/main";

/** The state that a server reports. */
export interface Reading {
  readonly isPrimary: boolean;
  /** The highest number that it has. */
  readonly newest: number;
}

export interface Database {
  readonly page: string;
  readonly resource: string;
  /** Program to Debian package. */
  readonly programs: Readonly<Record<string, string>>;
  /** The directory that gets a disk of its own. */
  readonly disk: string;
  /** A script for one node, after the recipe. */
  readonly adjust: string;
  /** Whether a crash of the primary may lose acknowledged writes. */
  readonly isAsynchronous: boolean;
  /** Scripts for a machine that is off: each replaces its data. */
  readonly recreate: Readonly<Record<string, string>>;
  /** Requests. `prepare` can be repeated; `churn` makes much log; `list` prints all numbers. */
  readonly requests: { readonly prepare: string; readonly churn: string; readonly list: string };
  /** The client program, which reads requests from its input. */
  client(host: string, role: "admin" | "application"): readonly string[];
  /** Whether the write was acknowledged. */
  write(session: Session, number: number): Promise<string | undefined>;
  read(session: Session): Promise<Reading | undefined>;
}

export const POSTGRESQL: Database = {
  page: "docs/agents/postgresql.md",
  resource: "db",
  programs: { pg_ctlcluster: "postgresql" },
  disk: "/var/lib/postgresql",
  adjust: "",
  isAsynchronous: false,
  recreate: {
    empty: `rm -rf ${PGDATA}`,
    foreign: `rm -rf ${PGDATA}; runuser -u postgres -- ${POSTGRESQL_BIN}/initdb -N -D ${PGDATA}`,
  },
  requests: {
    // Not a superuser: commits that wait for a standby must not use up the connections reserved for the agent.
    prepare: `DO $$ BEGIN IF to_regclass('writes') IS NULL THEN
      CREATE TABLE writes (n int PRIMARY KEY); CREATE ROLE application LOGIN PASSWORD '${PASSWORD}'; GRANT ALL ON writes TO application;
      END IF; END $$;`,
    churn: "SELECT pg_logical_emit_message(false, 'soak', 'x'), pg_switch_wal(); CHECKPOINT;\n".repeat(4),
    list: "SELECT n FROM writes;",
  },
  client: (host, role) => [
    ...[`${POSTGRESQL_BIN}/psql`, "-XAtq", "-v", "ON_ERROR_STOP=1"],
    `host=${host} user=${role === "admin" ? "postgres" : role} password=${PASSWORD} dbname=postgres sslmode=disable gssencmode=disable`,
  ],
  write: (session, number) =>
    session.ask(`INSERT INTO writes VALUES (${number}) RETURNING n;`, new RegExp(`^${number}$`)),
  async read(session) {
    const answer = await session.ask("SELECT pg_is_in_recovery(), coalesce(max(n), 0) FROM writes;", /^[tf]\|\d+$/);
    return answer === undefined ? undefined : { isPrimary: answer.startsWith("f"), newest: Number(answer.slice(2)) };
  },
};

const REDIS: Database = {
  page: "docs/agents/redis.md",
  resource: "kv",
  programs: { "redis-server": "redis-server" },
  disk: "/var/lib/redis",
  adjust: "",
  isAsynchronous: true,
  recreate: { empty: "rm -rf /var/lib/redis/*" },
  requests: {
    prepare: "ZADD writes 0 0",
    // Writes more than the replication backlog holds.
    churn: `EVAL "redis.call('SET', 'churn', string.rep('x', 2000000)); return redis.call('DEL', 'churn')" 0`,
    list: "ZRANGE writes 0 -1",
  },
  client: (host) => ["redis-cli", "--csv", "--no-auth-warning", "-a", PASSWORD, "-h", host],
  write: (session, number) => session.ask(`ZADD writes ${number} ${number}`, /^1$/),
  async read(session) {
    const role = await session.ask("ROLE", /^"(master|slave)"/);
    const newest = role && (await session.ask("ZRANGE writes -1 -1", /^("\d+")?$/));
    if (role === undefined || newest === undefined) return undefined;
    return { isPrimary: role.startsWith('"master"'), newest: Number(newest.replaceAll('"', "")) };
  },
};

export const KINDS: Readonly<Record<string, Database>> = {
  "postgresql-sync": POSTGRESQL,
  "postgresql-async": {
    ...POSTGRESQL,
    adjust: "systole resource update db --param synchronous=off --yes --wait",
    isAsynchronous: true,
  },
  redis: REDIS,
};

/** A shell script that sends requests to the server at `host`. */
export function requestScript(database: Database, host: string, requests: string): string {
  const args = database.client(host, "admin").map((word) => `'${word}'`);
  return `timeout 20 ${args.join(" ")} <<'END'\n${requests}\nEND`;
}
