// Checks that alter what the agent gets from the real service and its tools, with the "distortions" of
// ../distortions.ts.

import { recordEvidence } from "../../../../sdk/testing/conformance/evidence.ts";
import { NotChecked } from "../../../../sdk/testing/conformance/finding.ts";
import { type Bench, type Checks, violation } from "../bench.ts";
import { type Distortion, failingPrograms, httpErrors, pieces, refusedConnections, warnings } from "../distortions.ts";
import type { Reading } from "../resource.ts";
import type { RuleName } from "../rules.ts";

/** An agent may wait for several monitors before it decides. */
const MONITORS = 5;

/** Runs `work` while the agent's replies are distorted. Resolves with whether any reply was changed. */
async function during({ agent }: Bench, distortion: Distortion, work: () => Promise<void>): Promise<boolean> {
  let hasChanged = false;
  agent.interposer = distortion(() => {
    hasChanged = true;
  });

  try {
    await work();
    if (hasChanged) recordEvidence();
    return hasChanged;
  } finally {
    agent.interposer = undefined;
  }
}

/**
 * Monitors, stops and starts the service under a harmless distortion, which must change no result. Resolves with
 * whether any reply was changed.
 */
async function expectLifeCycle(bench: Bench, rule: RuleName, distortion: Distortion, when: string): Promise<boolean> {
  await bench.ensureServing();
  const usual = await bench.resource.monitor();

  return await during(bench, distortion, async () => {
    const { state, isDegraded, text } = await bench.resource.monitor();
    if (state !== usual.state) throw violation(rule, when, text);
    if (isDegraded && !usual.isDegraded) throw violation(rule, when, "`monitor` reported the service as degraded");

    await bench.stop(rule, when);
    await bench.start(rule, when);
  });
}

/**
 * Monitors the service until a reading shows trouble, and resolves with the last. Undefined if the distortion does not
 * affect `monitor`.
 */
async function readDistorted(bench: Bench, distortion: Distortion): Promise<Reading | undefined> {
  await bench.ensureServing();

  let last: Reading | undefined;
  const hasChanged = await during(bench, distortion, async () => {
    for (let round = 0; round < MONITORS; round += 1) {
      last = await bench.resource.monitor();
      if (!last.isActive || last.isDegraded) return;
    }
  });
  return hasChanged ? last : undefined;
}

async function expectNotStopped(bench: Bench, rule: RuleName, distortions: Record<string, Distortion>) {
  let isChecked = false;
  for (const [when, distortion] of Object.entries(distortions)) {
    const reading = await readDistorted(bench, distortion);
    if (reading?.state === "stopped") throw violation(rule, when, reading.text);
    isChecked ||= reading !== undefined;
  }
  return isChecked;
}

export const REPLY_CHECKS: Checks = {
  "ignores-warnings": async (bench) => {
    if (!(await expectLifeCycle(bench, "ignores-warnings", warnings, "when each program warned on stderr")))
      throw new NotChecked("the agent runs no program");
  },

  "reads-whole-replies": async (bench) => {
    if (!(await expectLifeCycle(bench, "reads-whole-replies", pieces, "when each reply arrived in pieces")))
      throw new NotChecked("the agent reads no stream");
  },

  "unseen-is-not-stopped": async (bench) => {
    if (!(await expectNotStopped(bench, "unseen-is-not-stopped", { "when no program could start": failingPrograms })))
      throw new NotChecked("`monitor` runs no program");
  },

  "errors-are-not-stopped": async (bench) => {
    const distortions = {
      "when the running service refused connections": refusedConnections,
      "when the service answered with status 500": httpErrors,
    };
    if (!(await expectNotStopped(bench, "errors-are-not-stopped", distortions)))
      throw new NotChecked("`monitor` opens no connection");
  },

  "sees-http-errors": async (bench) => {
    const reading = await readDistorted(bench, httpErrors);
    if (reading === undefined) throw new NotChecked("`monitor` sends no HTTP request");
    if (reading.isActive && !reading.isDegraded)
      throw violation("sees-http-errors", "when the service answered with status 500", reading.text);
  },
};
