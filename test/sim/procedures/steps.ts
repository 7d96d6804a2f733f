// What each kind of step does.

import assert from "node:assert/strict";
import type { Computer } from "../computer.ts";
import { add, backUp, type Refusal, readdress, recover, remove, replace, setMode } from "./commands.ts";
import {
  eraseStore,
  heal,
  mayStart,
  rebuild,
  restartWith,
  restoreStore,
  start,
  stop,
  unplug,
  upgrade,
} from "./machines.ts";
import { formatStep, type Mode, type Step, type StepKind } from "./sequence.ts";
import { fileRules } from "./setup.ts";
import { type Site, Violation } from "./site.ts";

type Targets = readonly [Computer, ...Computer[]];

interface StepRule {
  /** Whether the step can be applied to this machine at all. Default: to every installed one. */
  readonly fits?: (node: Computer, site: Site) => boolean;
  /** It must not get a member of a healthy cluster fenced. */
  readonly isRoutine?: true;
  // biome-ignore lint/suspicious/noConfusingVoidType: a fault cannot be refused
  readonly run: (site: Site, targets: Targets, mode: Mode) => Refusal | void;
}

const isOn = ({ power }: Computer) => power === "on";
const isRunning = ({ life }: Computer) => life !== undefined;
const idsOf = (nodes: readonly Computer[]) => nodes.map(({ id }) => id);

const RULES: Readonly<Record<StepKind, StepRule>> = {
  add: { isRoutine: true, run: (site) => add(site) },
  // Adds a machine that cannot reach the target.
  "add-cut": { fits: isRunning, isRoutine: true, run: (site, [node]) => add(site, node) },
  remove: { isRoutine: true, run: (site, [node]) => remove(site, node) },
  replace: { isRoutine: true, run: (site, [node]) => replace(site, node) },
  readdress: { isRoutine: true, run: (site, [node]) => readdress(site, node) },
  mode: { isRoutine: true, run: (site, _targets, mode) => setMode(site, mode) },
  // Edits the mode in the files of the machines that are on, with a rolling restart.
  files: {
    fits: isOn,
    run(site, targets, mode) {
      site.modes = [...site.modes, mode];
      restartWith(site, targets, ({ settings }) => {
        settings.rules = fileRules(mode);
      });
    },
  },
  // One file has an old setting: a vote too many, or where that is invalid, waitForAll.
  "odd-file": {
    fits: (node) => isOn(node) && (node.settings.file?.length ?? 0) > 1,
    run(site, targets) {
      restartWith(site, targets, ({ settings }) => {
        const { rules, file = [] } = settings;
        settings.rules = {
          ...rules,
          ...(rules.mode === "fence" ? { waitForAll: true } : { expectedVotes: file.length + 1 }),
        };
      });
    },
  },
  stop: { fits: isRunning, run: stop },
  start: {
    fits: (node, site) => !isRunning(node) && mayStart(site, node),
    run: (_site, targets) => start(targets),
  },
  reboot: {
    fits: isOn,
    run(_site, targets) {
      unplug(targets);
      start(targets);
    },
  },
  "power-loss": { fits: isOn, run: (_site, targets) => unplug(targets) },
  // A machine that was on boots again, with an empty state directory.
  "lose-disk": {
    run(site, targets) {
      const powered = targets.filter(isOn);
      for (const node of targets) eraseStore(site, node);
      start(powered);
    },
  },
  partition: {
    fits: isOn,
    run(site, targets) {
      const others = site.nodes.filter((node) => !targets.includes(node));
      site.cuts.push({ nodes: targets, heal: site.network.partition([idsOf(targets), idsOf(others)]) });
    },
  },
  // Two nodes lose each other, and both still reach the rest.
  cut: {
    fits: isOn,
    run(site, targets) {
      site.cuts.push({ nodes: [], heal: site.network.partition(targets.map(({ id }) => [id])) });
      // The nodes wait longer for this than for a dead peer.
      site.wait(3 * site.dials.detectionTimeoutMs);
    },
  },
  heal: { fits: (_node, site) => site.cuts.length > 0, run: heal },
  backup: { run: backUp },
  // Overwrites the stores of the targets with this build. The other nodes keep running.
  restore: {
    run(site, targets) {
      stop(site, targets);
      upgrade(site, targets);
      for (const node of targets) restoreStore(site, node);
      start(targets);
    },
  },
  rebuild: {
    run(site, targets) {
      unplug(site.installed);
      upgrade(site, targets);
      rebuild(site, targets);
    },
  },
  recover: { fits: isRunning, run: (site, [node]) => recover(site, node) },
  upgrade: { fits: (node) => node.settings.isLastRelease, isRoutine: true, run: upgrade },
};

/** Undefined if the step is impossible now, such as the stop of a machine that is off. */
function targetsOf(site: Site, { kind, targets: ids }: Step): Targets | undefined {
  const named = site.installed.filter(({ id }) => ids.length === 0 || ids.includes(id));
  const [first, ...others] = named.filter((node) => RULES[kind].fits?.(node, site) ?? true);
  return first === undefined || others.length + 1 < ids.length ? undefined : [first, ...others];
}

export function isPossible(site: Site, step: Step): boolean {
  return targetsOf(site, step) !== undefined;
}

export function takeStep(site: Site, step: Step): Refusal {
  const { run, isRoutine } = RULES[step.kind];
  const targets = targetsOf(site, step) ?? assert.fail("the step is impossible");
  const insiders = site.running.filter((node) => !site.cuts.some(({ nodes }) => nodes.includes(node)));
  const isHealthy = site.isWhole || (step.kind === "add-cut" && site.fenced.length === 0 && site.serving.length === 1);
  const earlierFences = site.fenced.length;

  site.log(`STEP ${formatStep(step)}`);
  const refusal = run(site, targets, step.mode ?? "majority") ?? undefined;
  site.settle();

  const victim = insiders.find(({ name }) => site.fenced.includes(name, earlierFences));
  if (isRoutine && isHealthy && victim !== undefined)
    throw new Violation("member-fenced", `${step.kind} gets ${victim.name} fenced`);
  return refusal;
}
