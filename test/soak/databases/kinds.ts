// The kinds of installation that the soak runs.

import { archive, type Backup } from "./archive.ts";
import { type Database, POSTGRESQL, REDIS } from "./database.ts";
import { POSTGRESQL_LOADS, POSTGRESQL_TOPICS, postgresqlBuild } from "./postgresql.ts";
import { REDIS_LOADS, REDIS_TOPICS, redisBuild } from "./redis.ts";
import type { Setting, Topic } from "./settings.ts";
import { POSTGRESQL_TOOLS, REDIS_TOOLS, type Tools } from "./tools.ts";

export interface Kind {
  readonly database: Database;
  readonly tools: Tools;
  /** Whether a crash of the primary may lose acknowledged writes. */
  readonly isAsynchronous: boolean;
  readonly topics: Readonly<Record<string, Topic>>;
  /** Scripts for a machine. Each keeps its server busy for longer than a monitor interval. */
  readonly loads: Readonly<Record<string, string>>;
  /** The server's program in `bin` of a prefix. */
  readonly servers: readonly string[];
  /** Replaces Debian's build by the one that has this program. */
  build(server: string): Setting;
  readonly backup?: Backup;
}

export interface Installation {
  readonly kind: Kind;
  readonly settings: readonly Setting[];
}

const SYNCHRONOUS: Kind = {
  database: POSTGRESQL,
  tools: POSTGRESQL_TOOLS,
  isAsynchronous: false,
  topics: POSTGRESQL_TOPICS,
  loads: POSTGRESQL_LOADS,
  servers: ["postgres"],
  build: postgresqlBuild,
  backup: archive,
};

export const KINDS: Readonly<Record<string, Kind>> = {
  "postgresql-sync": SYNCHRONOUS,
  "postgresql-preferred": {
    ...SYNCHRONOUS,
    topics: { ...POSTGRESQL_TOPICS, synchronous: [{ name: "preferred", parameters: { synchronous: "preferred" } }] },
  },
  "postgresql-async": {
    ...SYNCHRONOUS,
    isAsynchronous: true,
    topics: { ...POSTGRESQL_TOPICS, synchronous: [{ name: "asynchronous", parameters: { synchronous: "off" } }] },
  },
  redis: {
    database: REDIS,
    tools: REDIS_TOOLS,
    isAsynchronous: true,
    topics: REDIS_TOPICS,
    loads: REDIS_LOADS,
    servers: ["valkey-server", "redis-server"],
    build: redisBuild,
  },
};
