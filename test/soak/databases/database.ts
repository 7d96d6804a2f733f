// Database-specific parts: the recipe, and the client's reads and writes. Names, addresses and the password come from
// the recipes.

import type { Session } from "../../lab/session.ts";

export const VIRTUAL_IP = "192.0.2.10";
export const POSTGRESQL_BIN = "/usr/lib/postgresql/15/bin";
export const PASSWORD = "my-password";
export const CONSUMER_SLOT = "consumer";
export const PGDATA = "/var/lib/postgresql/15/main";

/** Overrides what an installation may have set for the server or the role. A standby refuses `serializable`. */
const ADMIN_OPTIONS = "-c default_transaction_isolation=repeatable\\ read -c statement_timeout=0 -c search_path=public";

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
  /** A file to which settings are appended. */
  readonly configuration: string;
  /** Its first line is the server's process id. */
  readonly pidFile: string;
  /** Scripts for a machine that is off: each replaces its data. */
  readonly recreate: Readonly<Record<string, string>>;
  /**
   * Requests. `prepare` can be repeated; `churn` makes much log; `list` prints all numbers, and `version` the release.
   */
  readonly requests: Readonly<Record<"prepare" | "churn" | "list" | "version", string>>;
  /** The client program, which reads requests from its input. */
  client(host: string, role: "admin" | "application"): readonly string[];
  /** Whether the write was acknowledged. */
  write(session: Session, number: number): Promise<string | undefined>;
  read(session: Session): Promise<Reading | undefined>;
}

export const POSTGRESQL: Database = {
  page: "docs/reference/agents/postgresql.md",
  resource: "db",
  programs: { pg_ctlcluster: "postgresql" },
  disk: "/var/lib/postgresql",
  configuration: "/etc/postgresql/15/main/conf.d/installation.conf",
  pidFile: `${PGDATA}/postmaster.pid`,
  recreate: {
    empty: `rm -rf ${PGDATA}`,
    foreign: `rm -rf ${PGDATA}; runuser -u postgres -- ${POSTGRESQL_BIN}/initdb -N -D ${PGDATA}`,
  },
  requests: {
    // Not a superuser: commits that wait for a standby must not use up the connections reserved for the agent.
    prepare: `DO $$ BEGIN IF to_regclass('writes') IS NULL THEN
      CREATE TABLE writes (n int PRIMARY KEY); CREATE ROLE application LOGIN PASSWORD '${PASSWORD}'; GRANT ALL ON writes TO application;
      END IF; END $$;`,
    churn: "SELECT pg_create_restore_point('churn'), pg_switch_wal(); CHECKPOINT;\n".repeat(4),
    list: "SELECT n FROM writes;",
    version: "SHOW server_version;",
  },
  client: (host, role) => [
    ...(role === "admin" ? ["env", `PGOPTIONS=${ADMIN_OPTIONS}`] : []),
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

export const REDIS: Database = {
  page: "docs/reference/agents/redis.md",
  resource: "kv",
  programs: { "redis-server": "redis-server" },
  disk: "/var/lib/redis",
  configuration: "/etc/redis/redis.conf",
  pidFile: "/run/redis/redis-server.pid",
  recreate: { empty: "rm -rf /var/lib/redis/*" },
  requests: {
    prepare: "ZADD writes 0 0",
    // Writes more than the replication backlog holds.
    churn: `EVAL "redis.call('SET', 'churn', string.rep('x', 2000000)); return redis.call('DEL', 'churn')" 0`,
    list: "ZRANGE writes 0 -1",
    version: `EVAL "local info = redis.call('INFO'); return info:match('valkey_version:%S+') or info:match('redis_version:%S+')" 0`,
  },
  // An installation may disable the user `default`.
  client: (host) => ["redis-cli", "--csv", "--no-auth-warning", "--user", "application", "-a", PASSWORD, "-h", host],
  write: (session, number) => session.ask(`ZADD writes ${number} ${number}`, /^1$/),
  async read(session) {
    const role = await session.ask("ROLE", /^"(master|slave)"/);
    const newest = role && (await session.ask("ZRANGE writes -1 -1", /^("\d+")?$/));
    if (role === undefined || newest === undefined) return undefined;
    return { isPrimary: role.startsWith('"master"'), newest: Number(newest.replaceAll('"', "")) };
  },
};

/** A shell script that sends requests to the server at `host`. */
export function requestScript(database: Database, host: string, requests: string): string {
  return `timeout 20 ${adminCommand(database, host)} <<'END'\n${requests}\nEND`;
}

/** The client program as a shell command. */
export function adminCommand(database: Database, host: string): string {
  return database
    .client(host, "admin")
    .map((word) => `'${word}'`)
    .join(" ");
}
