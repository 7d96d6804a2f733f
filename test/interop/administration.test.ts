// A sample of `npm run soak -- administration`: ordinary administration fences nothing, and hides nothing.

import assert from "node:assert/strict";
import { test } from "node:test";
import { withScope } from "../scope.ts";
import { describeFindings, requiresServers } from "../soak/administration/administration.ts";
import { nameOf, TRIALS } from "../soak/administration/plan.ts";
import { Site } from "../soak/administration/site.ts";
import { runTrial } from "../soak/administration/trial.ts";

/**
 * Each trial is "SERVICE CONTROL STEP PLACE PHASE": the administrator takes the step on the active or standby node,
 * while the resource is in that phase. CONTROL is the agent `systemd-unit` or the class `systemd`. Each service keeps
 * one control, because changing it takes as long as a trial.
 */
const SAMPLE = [
  "postfix agent kill active running",
  "postfix agent reinstall-libc active stopping",
  "uuidd class start standby running",
  "uuidd class restart active starting",
  "uuidd class daemon-reexec active stopping",
];
const MONITOR_SECONDS = 1;

test("administration of Debian's packaged units", { skip: requiresServers() }, async (t) => {
  const trials = SAMPLE.flatMap((name) => TRIALS.filter((trial) => nameOf(trial) === name));
  assert.equal(trials.length, SAMPLE.length);
  const services = [...new Set(trials.map(({ service }) => service))];
  const flags = `--beside ${services.map(({ name }) => name)} --monitor-seconds ${MONITOR_SECONDS}`;

  await withScope(async (scope) => {
    const site = await Site.create(scope, { services, trials, monitorSeconds: MONITOR_SECONDS });
    for (const trial of trials) {
      await t.test(nameOf(trial), async () => {
        const result = await runTrial(site, trial);
        assert.equal(result.findings.length, 0, `\n${describeFindings(trial, result, flags)}`);
      });
      if (trial !== trials.at(-1)) await site.repair(trial.service);
    }
  });
});
