// Three nodes that run a database as its recipe says, with a client that keeps writing, for the tests that follow the
// manual's procedures.

import assert from "node:assert/strict";
import { PROCEDURES, type ProcedureName } from "../docs/database-procedures.ts";
import { eventually } from "../eventually.ts";
import { Client } from "../lab/client.ts";
import type { Cluster, ClusterNode } from "../lab/cluster.ts";
import { POWER_MARKER } from "../lab/machine.ts";
import { followProcedure, type Procedure } from "../lab/recipes.ts";
import { Session } from "../lab/session.ts";
import type { Scope } from "../scope.ts";
import { type Database, POSTGRESQL, POSTGRESQL_BIN, requestScript, VIRTUAL_IP } from "../soak/databases/database.ts";
import { AS_POSTGRES, powerScript } from "../soak/databases/tools.ts";
import { promotedOn } from "./replicated.ts";

const WRITE_TIMEOUT_MS = 3_000;
const PAUSE_MS = 100;

/** A reader confirms these commands at the terminal. */
const ASKS = /^systole resource (reinit|action) (?!.*--yes)[^#\n]*/gm;

/** Logs in to PostgreSQL by the local socket, which needs no password. */
export function sql(cluster: Cluster, node: ClusterNode, text: string): Promise<string> {
  return cluster.sh(node, `${AS_POSTGRES} ${POSTGRESQL_BIN}/psql -XAtq -v ON_ERROR_STOP=1 <<'END'\n${text}\nEND`);
}

export class DatabaseSite {
  readonly cluster: Cluster;
  readonly #database: Database;
  readonly #followed = new Set<string>();
  /** The acknowledged numbers that a procedure has discarded on purpose. */
  readonly #discarded = new Set<number>();
  #writer: Client | undefined;

  constructor(cluster: Cluster, database: Database) {
    this.cluster = cluster;
    this.#database = database;
  }

  get writer(): Client {
    assert.ok(this.#writer, "the database is installed");
    return this.#writer;
  }

  /** Follows the recipe, and starts the client. */
  async install(scope: Scope, adapt = (script: string) => script): Promise<void> {
    const database = this.#database;
    if (database === POSTGRESQL)
      for (const node of this.cluster.nodes) await this.cluster.sh(node, powerScript(node.directory));

    await this.follow([database.page, "recipe"], { adapt });
    await eventually(() => this.request(database.requests.prepare), "the first write");

    const command = [...this.cluster.enter("client"), ...database.client(VIRTUAL_IP, "application")];
    this.#writer = new Client([new Session(command, WRITE_TIMEOUT_MS).channel(database.write)], { pauseMs: PAUSE_MS });
    scope.after(() => this.writer.stop());
  }

  /** Resolves with the output of the blocks. */
  follow([page, name]: ProcedureName, options: Pick<Procedure, "node" | "adapt"> = {}): Promise<string> {
    // A server that a block starts must end with its machine.
    const adapt = (script: string, node: ClusterNode) => `export ${POWER_MARKER}=${node.directory}
${(options.adapt?.(script, node) ?? script).replace(ASKS, "$& --yes ")}`;

    this.markFollowed([page, name]);
    return followProcedure(this.cluster, { ...options, page, name, adapt });
  }

  markFollowed(procedure: ProcedureName): void {
    this.#followed.add(procedure.join(": "));
  }

  assertFollowed(test: keyof typeof PROCEDURES): void {
    const names = PROCEDURES[test].map((procedure) => procedure.join(": "));
    assert.deepEqual([...this.#followed].sort(), names.sort());
  }

  onEveryNode(script: string): Promise<string[]> {
    return Promise.all(this.cluster.nodes.map((node) => this.cluster.sh(node, script)));
  }

  /** Sends requests to the virtual IP. */
  request(requests: string): Promise<string> {
    return this.cluster.sh("client", requestScript(this.#database, VIRTUAL_IP, requests));
  }

  /** Waits until both replicas can take over and the client is served. Resolves with the primary's node. */
  async whole(): Promise<ClusterNode> {
    const primary = await promotedOn(this.cluster, this.cluster.node("n1"), 3, undefined, this.#database.resource);
    await this.writer.served();
    return primary;
  }

  /** The manual's examples begin with the primary on n1. */
  async moveToFirstNode(): Promise<void> {
    const first = this.cluster.node("n1");
    const clone = `${this.#database.resource}-clone`;
    if ((await this.whole()) === first) return;

    await eventually(() => this.cluster.sh(first, `systole resource move ${clone} n1 --promoted --yes`), "the move");
    await this.cluster.sh(first, `systole resource clear ${clone} --yes`);
    assert.equal(await this.whole(), first);
  }

  /** Waits until the status has this text, on one line or wrapped. */
  async statusShows(text: string): Promise<void> {
    const status = () => this.cluster.sh(this.cluster.node("n1"), "systole status");
    const unspaced = (spaced: string) => spaced.replace(/\s/g, "");
    await eventually(async () => unspaced(await status()).includes(unspaced(text)), text, { state: status });
  }

  /**
   * Waits until replication is whole, and every server has the client's latest write. Resolves with the acknowledged
   * numbers that any of them lacks, and that no earlier call has reported.
   */
  async newlyLost(): Promise<number[]> {
    await this.whole();
    const { number: latest } = await this.writer.served();
    const copies: Set<number>[] = [];
    for (const node of this.cluster.nodes) {
      const read = () => this.#numbersOn(node).then((copy) => copy.has(latest) && copy);
      copies.push(await eventually(read, `${node.name} has caught up`));
    }

    const numbers = this.writer.acknowledged.map(({ number }) => number).filter((number) => number <= latest);
    const lost = numbers.filter((number) => !this.#discarded.has(number) && copies.some((copy) => !copy.has(number)));
    for (const number of lost) this.#discarded.add(number);
    return lost;
  }

  async assertNothingLost(): Promise<void> {
    assert.deepEqual(await this.newlyLost(), []);
  }

  async #numbersOn(node: ClusterNode): Promise<Set<number>> {
    const database = this.#database;
    const { list } = database.requests;
    const output = await (database === POSTGRESQL
      ? sql(this.cluster, node, list)
      : this.cluster.sh(node, requestScript(database, "127.0.0.1", list)));
    return new Set(output.match(/\d+/g)?.map(Number));
  }
}
