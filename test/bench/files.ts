// Times changes of the files of nginx, on machines that each have their own /etc. Then it times the failover of another
// resource from the eviction of its node to its start, on an idle cluster and during a large change.

import { cpus } from "node:os";
import { setTimeout as wait } from "node:timers/promises";
import { eventually } from "../eventually.ts";
import { Testbed } from "../lab/testbed.ts";
import { withScope } from "../scope.ts";
import { median } from "./figures.ts";
import { numberOption } from "./options.ts";

/** Each with its number of files, and their size in bytes. A change leaves the files of the earlier ones in place. */
const CHANGES = [
  ["1 file of 2 kB", 1, 2_000],
  ["500 files of 2 kB", 500, 2_000],
  ["1 of these 500", 1, 2_000],
  ["4 files of 1 MB", 4, 1_000_000],
] as const;
/** From the start of the large change to the power cut. */
const HEAD_START_MS = 1_500;

const print = (name: string, times: readonly number[]) =>
  process.stdout.write(`${name.padEnd(40)}${median(times).toFixed(0).padStart(8)} ms  (${times.map(Math.round)})\n`);

/** The standbys write and check the files after the command has ended. */
async function awaitIdle(): Promise<void> {
  const idleMs = () => cpus().reduce((sum, { times }) => sum + times.idle, 0) / cpus().length;
  const isIdle = async () => {
    const beforeMs = idleMs();
    await wait(2_000);
    return idleMs() - beforeMs > 600;
  };
  await eventually(isIdle, "the machine is idle");
}

/** Resolves with the command that sets new versions of so many files. */
async function prepare(lab: Testbed, count: number, bytes: number): Promise<string> {
  const content = `head -c ${bytes * 0.72} /dev/urandom | base64 | sed 's/^/#/'`;
  await awaitIdle();
  await lab.sh("n1", `mkdir -p /run/new; for at in $(seq ${count}); do ${content} >/run/new/$at; done`);
  return `systole file set web $(for at in $(seq ${count}); do echo /etc/nginx/conf.d/$at.conf=/run/new/$at; done)`;
}

async function eventTimes(lab: Testbed, code: string): Promise<number[]> {
  const { events } = JSON.parse(await lab.sh("n1", "systole events --json --limit 1000"));
  return events.flatMap((event) => (event.code === code && event.resource !== "web" ? event.epochMs : []));
}

async function awaitMembers(lab: Testbed, count: number): Promise<void> {
  const online = async () => (await lab.attempt("n1", "cibadmin -Q")).out.match(/ join="member"/g)?.length;
  await eventually(async () => (await online()) === count, `${count} members`);
}

async function timeFailover(lab: Testbed, nodes: number, change: string | undefined): Promise<number> {
  await lab.sh("n1", "systole resource move other n3 --yes --wait");
  const changing = change === undefined ? undefined : lab.sh("n1", change);
  await wait(HEAD_START_MS);
  const cutMs = Date.now();
  await lab.control("kill", "n3");
  await changing;

  const after = async (code: string) => (await eventTimes(lab, code)).find((epochMs) => epochMs > cutMs);
  const startedMs = await eventually(() => after("start-done"), "the start on another node");
  const evictedMs = (await after("departed")) ?? Number.NaN;
  await lab.control("start", "n3");
  await awaitMembers(lab, nodes);
  return startedMs - evictedMs;
}

export async function benchFiles(options: readonly string[]): Promise<void> {
  const [nodes, runs] = [numberOption(options, "nodes", 3), numberOption(options, "runs", 3)];
  await withScope(async (scope) => {
    const lab = new Testbed("systole");
    scope.after(() => lab.remove());
    await lab.control("up", `${nodes}`, "--detection-timeout", "1s");
    await awaitMembers(lab, nodes);
    for (let id = 1; id <= nodes; id += 1) await lab.sh(`n${id}`, "mkdir -p /var/log/nginx");
    await lab.sh(
      "n1",
      `systole property set stonith-enabled false
      systole resource create web nginx --disabled; systole constraint add web prefers n1
      systole resource start web --wait; systole resource create other dummy --wait`,
    );

    process.stdout.write(`Node.js ${process.version}, ${nodes} nodes, medians of ${runs} runs\n`);
    const sinceMs = Date.now();
    for (const [name, count, bytes] of CHANGES) {
      const times: number[] = [];
      for (let run = 0; run < runs; run += 1) {
        const command = await prepare(lab, count, bytes);
        const beganMs = performance.now();
        await lab.sh("n1", command);
        times.push(performance.now() - beganMs);
      }
      print(name, times);
    }
    const evictions = (await eventTimes(lab, "departed")).filter((epochMs) => epochMs > sinceMs);
    process.stdout.write(`Evictions during these changes: ${evictions.length}\n`);

    const [idle, busy]: [number[], number[]] = [[], []];
    for (let run = 0; run < runs; run += 1) {
      await awaitIdle();
      idle.push(await timeFailover(lab, nodes, undefined));
      busy.push(await timeFailover(lab, nodes, await prepare(lab, 4, 1_000_000)));
    }
    print("failover, idle", idle);
    print("failover, during 4 files of 1 MB", busy);
  });
}
