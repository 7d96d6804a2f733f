// One trial: brings a service into its phase, takes the step, and collects the evidence for the judge.

import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { eventually } from "../../eventually.ts";
import type { CommandResult } from "../../lab/command.ts";
import type { Host } from "./host.ts";
import { disagreements, type Evidence, type Finding, judge, type Sighting } from "./judge.ts";
import type { Trial } from "./plan.ts";
import type { Site } from "./site.ts";

/** Half of the 90 s that systemd gives a start or stop. */
const MAX_HOLD_MS = 45_000;
/** A step that waits this long for a job is waiting for the held one. */
const JOB_WAIT_MS = 1_000;
/** For the monitor that is due at the end of a round to run and report. */
const MONITOR_RUN_MS = 1_000;
/** The same on a busy machine. Only a disagreement waits for it. */
const BUSY_MONITOR_RUN_MS = 10_000;
/** A start and a stop that both time out. */
const SETTLE_TIMEOUT_MS = 210_000;
const POLL_MS = 200;
const EXEC_LIMIT = { timeoutMs: 10_000 };
/** The first events show the cause, and the rest its consequences. */
const MAX_EVENTS = 15;

export interface Result {
  readonly findings: readonly Finding[];
  /** What was done and seen, in order. */
  readonly story: readonly string[];
}

export async function runTrial(site: Site, trial: Trial): Promise<Result> {
  const story: string[] = [];
  try {
    return { findings: judge(trial, await collect(site, trial, story)), story };
  } catch (error) {
    return { findings: [{ code: "aborted", text: error instanceof Error ? error.message : String(error) }], story };
  }
}

async function collect(site: Site, trial: Trial, story: string[]): Promise<Evidence> {
  const { service, step, place, phase } = trial;
  const others = site.services.filter((other) => other !== service);
  const othersBefore = await Promise.all(others.map((other) => site.copiesOf(other)));
  const since = { ms: performance.now(), fences: site.power.fenced.length };

  await site.control(service, trial.control);
  const [activeName] = site.shownOn(`${service.name}-ip`);
  const active = site.hosts.find(({ name }) => name === activeName);
  const standby = site.hosts.find(({ name }) => name !== activeName);
  assert.ok(active !== undefined && standby !== undefined, `${service.name}-ip runs`);
  const host = place === "active" ? active : standby;
  if (step.preparation !== undefined) await host.sh(step.preparation);
  if (phase === "starting") {
    await site.systole(`resource stop ${service.name} --yes --wait`);
    assert.ok(!(await site.clients.isServed(service)), `${service.name} still serves after \`resource stop\``);
  }

  const firstEvent = site.cluster.watch.events.length;
  const release = await enterPhase(site, trial, active);
  const before = await site.copiesOf(service);
  story.push(`${service.name} is ${phase} on ${active.name}; copies: ${JSON.stringify(before)}`);

  const script = step.script(service, place === "standby");
  const running = host.attempt(script);
  await release(host, running);
  const { code, out, err } = await running;
  // A simple unit is active before its daemon runs.
  const isStartedByHand = code === 0 && step.starts === "surely" && host === standby;
  if (isStartedByHand) await eventually(() => host.copyOf(service), `a copy runs on ${host.name}`, EXEC_LIMIT);
  const afterStep = await site.copiesOf(service);
  story.push(`${host.name}# ${script}`, ...`${out}${err}`.trim().split("\n").slice(-8).filter(Boolean));
  story.push(`exit code ${code}; copies: ${JSON.stringify(afterStep)}`);

  const isFenced = () => site.power.fenced.length > since.fences;
  const { last, isIdle } = await afterOneRound(site, trial, isFenced);
  const events = site.cluster.watch.events.slice(firstEvent);
  const operations = events.flatMap(({ kind, code, resource = "", node = "" }) =>
    kind === "operation" && /^(start|stop|.*-failed)$/.test(code) ? [{ resource, node, code }] : [],
  );
  const told = events.filter(({ kind, severity }) => kind === "operation" || severity !== "info");
  const texts = [...new Set(told.map(({ text }) => `event: ${text}`))];
  story.push(...texts.slice(0, MAX_EVENTS), `after one round: ${JSON.stringify(last)}`);
  // Only a step that competes with the cluster for the unit has a reason to fail.
  assert.ok(code === 0 || isFenced() || (place === "active" && phase !== "running"), "the step has failed");

  const bystanders = others.map(async (other, index) => ({
    name: other.name,
    before: othersBefore[index] ?? {},
    after: await site.copiesOf(other),
    isServed: (await site.clients.isServed(other)) || (await site.clients.isServed(other)),
    longestGapMs: site.clients.longestGapMs(other, since.ms),
  }));
  return {
    active: active.name,
    standby: standby.name,
    hasStepSucceeded: code === 0,
    before,
    afterStep,
    last,
    isIdle,
    operations,
    bystanders: await Promise.all(bystanders),
    fenced: site.power.fenced.slice(since.fences),
  };
}

/** Ends the hold, once the step has ended or waits for the unit. */
type Release = (host: Host, step: Promise<CommandResult>) => Promise<void>;

/** Has the cluster start or stop the service, and holds the unit in that job. */
async function enterPhase(site: Site, { service, phase }: Trial, active: Host): Promise<Release> {
  if (phase === "running") return async () => {};
  const command = `resource ${phase === "starting" ? "start" : "stop"} ${service.name} --yes --no-wait`;
  if (service.daemon === undefined) {
    await site.systole(command);
    return async () => {};
  }

  const file = `/run/${service.name}-${phase}`;
  await active.sh(`touch ${file}.armed`);
  await site.systole(command);
  await eventually(() => active.has(`${file}.held`), `${service.name} is ${phase} on ${active.name}`);

  return async (host, step) => {
    const deadlineMs = performance.now() + MAX_HOLD_MS;
    const hasEnded = () => Promise.race([step.then(() => true), sleep(JOB_WAIT_MS, false)]);
    for (let earlier: number[] = []; performance.now() < deadlineMs && !(await hasEnded()); ) {
      const waiters = host === active ? await host.jobWaiters() : [];
      if (waiters.some((pid) => earlier.includes(pid))) break;
      earlier = waiters;
    }
    if (active.machine.isRunning) await active.attempt(`rm -f ${file}.held`);
  };
}

/** Lets every monitor run once, and the cluster finish what follows from that. */
async function afterOneRound(site: Site, trial: Trial, isFenced: () => boolean) {
  const settle = async (): Promise<boolean> => {
    const deadlineMs = performance.now() + SETTLE_TIMEOUT_MS;
    while (!site.isIdle && !isFenced() && performance.now() < deadlineMs) await sleep(POLL_MS);
    return site.isIdle;
  };

  await settle();
  await sleep(site.monitorMs + MONITOR_RUN_MS);
  const deadlineMs = performance.now() + BUSY_MONITOR_RUN_MS;
  for (;;) {
    const isLast = performance.now() > deadlineMs;
    const isIdle = await settle();
    const last: Sighting = await site.sight(trial.service);
    const agrees = site.isIdle && disagreements(trial, last).length === 0;
    if (agrees || isLast || !isIdle || isFenced()) return { last, isIdle };
    await sleep(MONITOR_RUN_MS);
  }
}
