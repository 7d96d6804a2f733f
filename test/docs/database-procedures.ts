// The procedures on the manual's database pages, and the system tests that follow them. A test fails unless it has
// followed each procedure that is listed for it, and database-procedures.test.ts fails if a block is in none.

export const PAGES = {
  replication: "docs/operate/replication.md",
  switchover: "docs/operate/switchover.md",
  postgresql: "docs/reference/agents/postgresql.md",
  operations: "docs/reference/agents/postgresql-operations.md",
  redis: "docs/reference/agents/redis.md",
  mariadb: "docs/reference/agents/mariadb.md",
} as const;

/** A page, and the name in the comments above the blocks. */
export type ProcedureName = readonly [page: string, name: string];

/** By the test's name in test/interop/. */
export const PROCEDURES = {
  "postgresql-procedures": [
    [PAGES.postgresql, "recipe"],
    [PAGES.switchover, "switchover"],
    [PAGES.replication, "new copy"],
    [PAGES.replication, "manual promotion"],
    [PAGES.replication, "accepted loss"],
    [PAGES.replication, "kept copy"],
    [PAGES.replication, "kept copy removal"],
  ],
  "postgresql-replica-recipes": [
    [PAGES.replication, "read-only address"],
    [PAGES.replication, "nightly backup"],
  ],
  "database-operations": [
    [PAGES.postgresql, "recipe"],
    [PAGES.operations, "password change"],
    [PAGES.operations, "minor upgrade"],
    [PAGES.operations, "backup setup"],
    [PAGES.operations, "backup"],
    [PAGES.operations, "restore"],
    [PAGES.operations, "major upgrade"],
  ],
  "redis-procedures": [
    [PAGES.redis, "recipe"],
    [PAGES.redis, "new copy"],
    [PAGES.redis, "kept snapshot"],
    [PAGES.redis, "restore"],
    [PAGES.redis, "password change"],
  ],
  "mariadb-recipe": [[PAGES.mariadb, "recipe"]],
} as const satisfies Record<string, readonly ProcedureName[]>;
