// The routine campaign, inside private namespaces. Runs rounds of all routines in random order, then verifies every
// acknowledged write.

import { rmSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { Random } from "../../../runtime/sim/random.ts";
import type { Client } from "../../lab/client.ts";
import { type Cluster, PROGRAM } from "../../lab/cluster.ts";
import { onStopRequest } from "../../lab/namespaces.ts";
import { type Scope, withScope } from "../../scope.ts";
import { POSTGRESQL, requestScript, VIRTUAL_IP } from "../databases/database.ts";
import { Journal } from "../databases/journal.ts";
import { startClients } from "./clients.ts";
import { Drills } from "./drills.ts";
import { Operator } from "./operator.ts";
import { type Plan, parsePlan } from "./plan.ts";
import { upgradeFromRelease } from "./routines.ts";
import { replicating, startStack, useCommandLine } from "./stack.ts";

/** Longer than the interval of every monitor of the stack. */
const LAST_WATCH_MS = 25_000;

/** Resolves with the statistics. */
async function run(scope: Scope, plan: Plan, journal: Journal): Promise<string> {
  const { cluster, remotes } = await startStack(scope, plan, journal.directory);
  const { http, sql } = startClients(cluster);
  scope.after(() => Promise.all([http.writer.stop(), sql.writer.stop()]));
  const drills = remotes && new Drills(cluster, remotes, [http, sql], journal, new Random(`drills/${plan.seed}`));
  if (drills !== undefined) scope.after(() => journal.note(`failovers:\n${drills.table}`));

  const operator = new Operator(cluster, [http, sql], journal, drills);
  if (plan.fromRelease) {
    useCommandLine(cluster, PROGRAM);
    await upgradeFromRelease(operator, new Random(`routine/${plan.seed}`));
  }

  const endMs = performance.now() + plan.minutes * 60_000;
  do {
    journal.round += 1;
    const random = new Random(`routine/${plan.seed}/${journal.round}`);
    for (const routine of random.shuffled(plan.routines)) {
      await (drills === undefined ? replicating(cluster) : drills.restore());
      await routine(operator, random);
    }
  } while (performance.now() < endMs);
  const { steps, planned } = operator;
  await operator.step("no command", [], () => sleep(LAST_WATCH_MS));
  const lost = await countLost(cluster, sql.writer);
  if (lost > 0) journal.finding(`${lost} acknowledged writes are lost`);
  return [
    `${steps} commands in ${journal.round} rounds`,
    `${planned} planned actions`,
    `${http.writer.acknowledged.length} HTTP requests served and ${http.writer.failed} failed`,
    `${sql.writer.acknowledged.length} SQL writes acknowledged and ${sql.writer.failed} failed`,
    `${lost} lost`,
    `longest pause of the writes ${Math.round(sql.writer.longestGapMs())} ms`,
  ].join(", ");
}

async function countLost(cluster: Cluster, writer: Client): Promise<number> {
  await writer.stop();
  const listed = await cluster.sh("client", requestScript(POSTGRESQL, VIRTUAL_IP, POSTGRESQL.requests.list));
  const present = new Set(listed.split("\n").map(Number));
  return writer.acknowledged.filter(({ number }) => !present.has(number)).length;
}

async function main(plan: Plan): Promise<number> {
  onStopRequest(() => process.kill(process.pid, "SIGTERM"));
  const journal = new Journal("routine");
  journal.note(`routine, seed ${plan.seed}, logs in ${journal.directory}`);
  const figures = await withScope((scope) => run(scope, plan, journal)).catch((error: unknown) => {
    journal.finding(String(error));
    return "not completed";
  });
  for (const finding of journal.findings) journal.note(finding);
  journal.note(`routine, seed ${plan.seed}: ${figures}, ${journal.findings.size} findings`);
  if (journal.findings.size > 0) return 1;
  if (!plan.keep) rmSync(journal.directory, { recursive: true });
  return 0;
}

const plan = parsePlan(process.argv.slice(2));
process.exit(plan === undefined ? 64 : await main(plan));
