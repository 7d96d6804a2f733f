// Plays one case: the site is set up, goes through its faults, and must recover without a command.

import { plan } from "../../../../runtime/model/edits/plan.ts";
import { neverRun } from "../../../../runtime/model/records/never-run.ts";
import { change, newestCib } from "../../operations/script.ts";
import { everySecond, passTime } from "../../run.ts";
import type { AloneCase } from "./cases.ts";
import { siteConfiguration } from "./configuration.ts";
import { Desk } from "./desk.ts";
import { PassingFaults } from "./faults.ts";
import { type Exemption, NeedsOperator } from "./needs-operator.ts";
import { RetryDisturbs, RetryFloods } from "./retries.ts";
import { AloneSite } from "./site.ts";

/** From the end of the last fault. */
const RECOVERY_BOUND_MS = 6 * 60_000;
/** The site must then stay whole for longer than the longest delay of a retry. */
const STABLE_MS = 330_000;
/** A node that has stopped cleanly opens its page after 15 minutes. */
const PAGES_SETTLED_MS = 16 * 60_000;
const SETUP_MS = 300_000;

export interface Finding {
  readonly check: string;
  readonly text: string;
}

export interface Verdict {
  /** The first of each check. */
  readonly findings: readonly Finding[];
  /** Why the site still waits. */
  readonly exemptions: readonly Exemption[];
}

/** Returns whether `isDone` has ended the wait. */
async function wait(site: AloneSite, durationMs: number, isDone: () => boolean): Promise<boolean> {
  const untilMs = site.nowMs + durationMs;
  while (site.nowMs < untilMs && !isDone()) await passTime(site, site.nowMs + 1_000);
  return isDone();
}

/** Ends when no resource counts as new any more: a failed stop of a new one gets no node fenced. */
async function setUp(site: AloneSite, judge: NeedsOperator): Promise<boolean> {
  for (const machine of site.machines) machine.switchPower("on", "at the beginning");
  everySecond(site);
  await wait(site, SETUP_MS, () => site.machines.every(({ life }) => life !== undefined));
  await wait(site, 10_000, () => false);

  const configure = change(site, "the configuration", (cib) => {
    const element = siteConfiguration(site, cib, site.random.fork("configuration"));
    return plan([{ edit: "replace-configuration", element }], "");
  });
  site.run(configure, () => undefined);
  return wait(site, SETUP_MS, () => {
    const cib = newestCib(site.members);
    return judge.lacks().length === 0 && cib !== undefined && neverRun(cib).size === 0;
  });
}

export async function play(aloneCase: AloneCase, print?: (line: string) => void): Promise<Verdict> {
  const site = new AloneSite(aloneCase, print);
  const judge = new NeedsOperator(site);
  const desk = new Desk(site);
  site.watchWith([judge, desk, new RetryDisturbs(site), new RetryFloods(site)]);
  if (!(await setUp(site, judge))) site.violation("not-set-up", judge.lacks()[0]?.text ?? "a resource stays new");

  const faults = new PassingFaults(site, aloneCase.faults);
  await wait(site, Number.POSITIVE_INFINITY, () => faults.havePassed);
  site.note("", "all faults have passed");

  // The site is whole from some moment within the bound.
  const passedMs = site.nowMs;
  const needless = () => judge.lacks().find(({ exemption }) => exemption === undefined);
  while (site.nowMs < passedMs + RECOVERY_BOUND_MS || needless() === undefined) {
    const isWhole = await wait(site, passedMs + RECOVERY_BOUND_MS - site.nowMs, () => needless() === undefined);
    if (!isWhole || !(await wait(site, STABLE_MS, () => needless() !== undefined))) break;
  }
  const lack = needless();
  if (lack !== undefined) site.violation(lack.check, lack.text);
  else if (!(await wait(site, PAGES_SETTLED_MS, () => desk.difference() === undefined)))
    site.violation("pages-differ", desk.difference() ?? "");

  const firsts = site.violations.filter(
    ({ checker }, at, all) => all.findIndex((one) => one.checker === checker) === at,
  );
  return {
    findings: firsts.map(({ checker, atMs, text }) => ({
      check: checker,
      text: `${text} (at ${(atMs / 1_000).toFixed(0)} s)`,
    })),
    exemptions: [...new Set(judge.lacks().flatMap(({ exemption }) => exemption ?? []))],
  };
}
