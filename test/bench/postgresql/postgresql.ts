// Measures a client's write downtime when the primary's machine loses power, and during a planned switchover: Systole,
// then Patroni.

import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { eventually } from "../../eventually.ts";
import { Client } from "../../lab/client.ts";
import type { ClusterNode } from "../../lab/cluster.ts";
import { requires } from "../../lab/requires.ts";
import { Session } from "../../lab/session.ts";
import { type Scope, withScope } from "../../scope.ts";
import { POSTGRESQL, requestScript } from "../../soak/databases/database.ts";
import { reportComparison } from "../comparison.ts";
import { median } from "../figures.ts";
import { numberOption } from "../options.ts";
import type { Contender } from "./contender.ts";
import { PATRONI_TIMES, startPatroni } from "./patroni.ts";
import { startSystole } from "./systole.ts";

const PATRONI_PROGRAMS = { patroni: "patroni and python3-etcd", etcd: "etcd-server", curl: "curl" };
const WRITE_PAUSE_MS = 20;
/** Settle time before and after each measurement: a second gap belongs to the same event. */
const SETTLE_MS = 3_000;

interface Gaps {
  readonly crash: number[];
  readonly switchover: number[];
  readonly lost: number;
}

export async function benchPostgresql(options: readonly string[]): Promise<void> {
  const isAlone = options.includes("--alone");
  const obstacle = requires("namespaces", "overlays", { ...POSTGRESQL.programs, ...(isAlone ? {} : PATRONI_PROGRAMS) });
  if (obstacle) throw new Error(`This benchmark cannot run: ${obstacle}.`);
  const runs = numberOption(options, "runs", 5);
  const timeoutMs = numberOption(options, "client-timeout", 250);
  console.log(`Longest gap between acknowledged writes in ms: median (least to greatest) of ${runs} runs.`);
  console.log(`Synchronous replication. The client reconnects after ${timeoutMs} ms without an answer.`);
  const contenders = [{ name: "Systole (defaults)", start: startSystole }];
  if (!isAlone) contenders.push({ name: `Patroni ${JSON.stringify(PATRONI_TIMES)}`, start: startPatroni });
  const results: Gaps[] = [];
  for (const { name, start } of contenders) {
    const gaps = await withScope(async (scope) => measure(scope, await start(scope), runs, timeoutMs));
    const figures = `crash ${spread(gaps.crash)}, switchover ${spread(gaps.switchover)}`;
    console.log(`${name}: ${figures}, ${gaps.lost} acknowledged writes lost`);
    results.push(gaps);
  }
  const [ours, theirs] = results;
  if (ours === undefined || theirs === undefined) return;
  for (const event of ["crash", "switchover"] as const) {
    const name = `PostgreSQL: gap in writes at a ${event}`;
    reportComparison({
      name,
      peer: "Patroni",
      ours: median(ours[event]),
      theirs: median(theirs[event]),
      unit: "ms",
      runs,
    });
  }
}

function spread(values: readonly number[]): string {
  return `${Math.round(median(values))} (${Math.round(Math.min(...values))} to ${Math.round(Math.max(...values))})`;
}

async function measure(scope: Scope, contender: Contender, runs: number, timeoutMs: number): Promise<Gaps> {
  const { cluster } = contender;
  const sessions = contender.addresses.map(
    (address) => new Session([...cluster.enter("client"), ...POSTGRESQL.client(address, "application")], timeoutMs),
  );
  const channels = sessions.map((session) => session.channel(POSTGRESQL.write));
  const writer = new Client(channels, { pauseMs: WRITE_PAUSE_MS });
  scope.after(() => writer.stop());
  const whole = () => eventually(() => contender.primaryIfWhole(), "three servers that replicate");
  const writesAgain = async (): Promise<void> => {
    await writer.served();
    await sleep(SETTLE_MS);
  };
  const ready = async (): Promise<{ primary: ClusterNode; fromMs: number }> => {
    const primary = await whole();
    await writesAgain();
    return { primary, fromMs: (await writer.served()).atMs };
  };

  const [crash, switchover]: [number[], number[]] = [[], []];
  for (let run = 0; run < runs; run += 1) {
    const planned = await ready();
    await contender.switchOver(planned.primary);
    await writesAgain();
    switchover.push(writer.longestGapMs(planned.fromMs));

    const { primary, fromMs } = await ready();
    assert.notEqual(primary, planned.primary, "the switchover has moved the primary");
    await contender.whileOff(primary, async () => {
      await writesAgain();
      crash.push(writer.longestGapMs(fromMs));
    });
  }
  const { id } = await whole();
  await writer.stop();
  const listed = await cluster.sh("client", requestScript(POSTGRESQL, `192.0.2.${id}`, POSTGRESQL.requests.list));
  const present = new Set(listed.split("\n").map(Number));
  return { crash, switchover, lost: writer.acknowledged.filter(({ number }) => !present.has(number)).length };
}
