// The users of a site: one writes to PostgreSQL at 192.0.2.10, and one reads the website at 192.0.2.11.

import assert from "node:assert/strict";
import { eventually } from "../eventually.ts";
import type { Scope } from "../scope.ts";
import { type Acknowledgement, Client } from "./client.ts";
import type { Cluster } from "./cluster.ts";
import { attempt, type Command } from "./command.ts";

const LOGIN = "host=192.0.2.10 user=shop password=my-shop-password connect_timeout=2";
/** Without them, a client would wait forever for the reply of a machine that has lost power. */
const TIMEOUTS = "tcp_user_timeout=3000 keepalives_idle=1 keepalives_interval=1";
const PSQL = ["/usr/lib/postgresql/15/bin/psql", "-XAtq", `${LOGIN} ${TIMEOUTS}`, "-c"];
const CURL = ["curl", "-fsS", "--noproxy", "*", "--max-time", "2", "http://192.0.2.11/"];

export interface SiteClients {
  /** Waits until both services answer. Resolves with the writes that were acknowledged so far. */
  served(): Promise<readonly Acknowledgement[]>;
  assertStored(writes: readonly Acknowledgement[]): Promise<void>;
  stop(): Promise<unknown>;
}

export async function startClients(scope: Scope, cluster: Cluster): Promise<SiteClients> {
  const ask = async (...command: Command) => {
    const { code, out } = await attempt([...cluster.enter("client"), ...command]);
    return code === 0 ? out : undefined;
  };
  await eventually(() => ask(...PSQL, "CREATE TABLE IF NOT EXISTS writes (id int)"), "the table");

  const writer = new Client([{ request: (id) => ask(...PSQL, `INSERT INTO writes VALUES (${id})`) }], { pauseMs: 200 });
  const browser = new Client([{ request: () => ask(...CURL) }], { pauseMs: 500 });
  const stop = () => Promise.all([writer.stop(), browser.stop()]);
  scope.after(stop);

  return {
    stop,
    async served() {
      await Promise.all([writer.served("the database accepts a write"), browser.served("the website answers")]);
      return [...writer.acknowledged];
    },
    async assertStored(writes) {
      const rows = await eventually(() => ask(...PSQL, "SELECT id FROM writes"), "the rows");
      const stored = new Set(rows.split("\n").map(Number));
      const lost = writes.filter(({ number }) => !stored.has(number));
      assert.deepEqual(lost, []);
    },
  };
}
