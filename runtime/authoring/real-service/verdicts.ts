// Runs the checks of `systole conform --real` one after the other on the same service, and gives each rule its verdict.
// A rule counts as kept only if its check has run to its end and, where the check injects a fault, that fault has
// reached the agent (`recordEvidence`). The "isolation" is the set of private namespaces in which the service runs
// (isolation/launch.ts).

import { existsSync } from "node:fs";
import { basename } from "node:path";
import { Evidence, recordEvidence, UNREACHED } from "../../../sdk/testing/conformance/evidence.ts";
import { NotChecked, Violation } from "../../../sdk/testing/conformance/finding.ts";
import { given } from "../../kernel/objects.ts";
import type { Verdict } from "../verdict.ts";
import { type Bench, type Check, needing } from "./bench.ts";
import { CRASH_CHECKS } from "./checks/crashes.ts";
import { FILE_CHECKS } from "./checks/files.ts";
import { COPY_CHECKS } from "./checks/foreign-copy.ts";
import { HANG_CHECKS, SLOWNESS_CHECKS } from "./checks/freezes.ts";
import { LIFE_CYCLE_CHECKS } from "./checks/life-cycle.ts";
import { PREFLIGHT_CHECKS } from "./checks/preflight.ts";
import { PROMOTION_CHECKS } from "./checks/promotion.ts";
import { RELOAD_CHECKS } from "./checks/reload.ts";
import { REPLY_CHECKS } from "./checks/replies.ts";
import { SIBLING_CHECKS } from "./checks/siblings.ts";
import type { RealReport, Request } from "./messages.ts";
import { type RuleName, ruleOf } from "./rules.ts";

/**
 * The rule that no permission was denied. It judges the calls of the checks before it. A denial is reported even if it
 * has caused another violation.
 */
const PERMISSIONS: RuleName = "declares-what-it-uses";

/** These checks run last, and change the verdict of no other rule. */
const FINAL_CHECKS: Readonly<Record<string, Check>> = { ...PREFLIGHT_CHECKS, ...RELOAD_CHECKS, ...COPY_CHECKS };

/**
 * The checks by rule, in the order in which they run. Those that kill the service come late: an agent may rightly
 * refuse to promote a copy that has crashed.
 */
export const CHECKS: Readonly<Record<string, Check>> = {
  ...LIFE_CYCLE_CHECKS,
  ...REPLY_CHECKS,
  ...SIBLING_CHECKS,
  ...SLOWNESS_CHECKS,
  ...PROMOTION_CHECKS,
  ...FILE_CHECKS,
  ...HANG_CHECKS,
  ...CRASH_CHECKS,
  migrates: needing("migration.to", () => Promise.reject(new NotChecked(onRealMachine("a second node")))),
  [PERMISSIONS]: async (bench) => {
    const { denials } = bench.agent;
    if (denials.length === 0 && !bench.hasStarted) await bench.ensureRunning();
    if (denials[0] !== undefined) throw new Violation(PERMISSIONS, denials[0]);
    recordEvidence();
  },
  ...FINAL_CHECKS,
};

/** The rules on which the other checks rely. Once one of them is broken, the remaining checks are skipped. */
const BASIC_RULES: readonly RuleName[] = [
  "start-works",
  "starts-unpromoted",
  "stop-leaves-nothing",
  "starts-after-stop",
  "stays-stopped",
];

function onRealMachine(need: string): string {
  return `needs a real machine: ${need}`;
}

/** What the isolation lacks, if that explains why the service has never started. */
function unmetNeed({ agent, resource }: Bench, seen: string): string | undefined {
  const values = Object.values(resource.values).flat().map(String);
  const device = values.find((value) => /^(\/dev\/|(PART)?(UUID|LABEL)=)/.test(value) && !existsSync(value));

  if ([...agent.words].some((word) => basename(word) === "systemctl")) return "systemd";
  if (device !== undefined) return `the device ${device}`;
  // A message of mount(8).
  if (/loop device/.test(seen)) return "a loop device";
  return agent.wasIdentityRefused && agent.denials.length === 0 && process.getuid?.() !== 0 ? "root" : undefined;
}

class Verdicts {
  readonly byRule = new Map<string, Verdict>();
  /** What the service needs to start, but the isolation lacks. */
  needs: string | undefined;
  /** The service was ended by force, which may be why a later check cannot prepare it. */
  #wasReset = false;

  /** Why no further check can run. */
  get obstacle(): string | undefined {
    if (this.needs !== undefined) return onRealMachine(this.needs);
    const broken = BASIC_RULES.find((rule) => this.byRule.get(rule)?.is === "broken");
    return broken && `${broken} has failed`;
  }

  skip(rule: string, because: string): void {
    this.byRule.set(rule, { rule, is: "unchecked", because });
  }

  async check(rule: string, run: Check, bench: Bench): Promise<void> {
    // `faultless`: the rule's check injects no fault.
    const { faultless } = ruleOf(rule);
    const evidence = new Evidence();

    try {
      await evidence.collect(rule, () => run(bench));
      if (!faultless && !evidence.rules.has(rule)) return this.skip(rule, UNREACHED);
      this.byRule.set(rule, { rule, is: "kept" });
    } catch (error) {
      if (error instanceof NotChecked) return this.skip(rule, error.message);
      if (!(error instanceof Violation)) throw error;

      // A violation is not held against the agent if the isolation lacks what the service needs. Nor is a violation of
      // another rule than the checked one in two cases: after a forced reset, which may have caused it; and in a final
      // check, which must not break a rule that the agent has kept so far.
      if (!bench.hasStarted && rule !== PERMISSIONS) this.needs ??= unmetNeed(bench, error.seen);
      if (this.needs !== undefined) this.skip(rule, onRealMachine(this.needs));
      else if (error.rule !== rule && this.#wasReset) this.skip(rule, `after an earlier violation, ${error.seen}`);
      else if (error.rule !== rule && rule in FINAL_CHECKS && bench.hasStarted) this.skip(rule, error.seen);
      else this.#blame(rule, error);

      await bench.reset();
      this.#wasReset = true;
    }
  }

  /** Marks the violated rule as broken. If that is not the checked rule, the checked rule stays unchecked. */
  #blame(checked: string, { rule, seen }: Violation): void {
    if (rule !== checked) this.skip(checked, `${rule} has failed`);

    const { law, why } = ruleOf(rule);
    this.byRule.set(rule, { rule, is: "broken", finding: { rule, law, why, seen } });
  }
}

export async function runChecks(
  bench: Bench,
  { rules, skipped }: Pick<Request, "rules" | "skipped">,
  onRule: (rule: string) => Promise<void>,
): Promise<Omit<RealReport, "plugin">> {
  const verdicts = new Verdicts();

  for (const [rule, check] of Object.entries(CHECKS)) {
    const applies = check.needs === undefined || bench.agent.manifest.functions.includes(check.needs);
    const isWanted = rules?.includes(rule) ?? applies;
    if (!isWanted || verdicts.byRule.has(rule)) continue;

    const obstacle = rule === PERMISSIONS && bench.agent.denials.length > 0 ? undefined : verdicts.obstacle;
    if (!applies) verdicts.skip(rule, `the agent has no \`${check.needs}\``);
    else if (skipped.includes(rule)) verdicts.skip(rule, "skipped on request");
    else if (obstacle !== undefined) verdicts.skip(rule, obstacle);
    else {
      await onRule(rule);
      await verdicts.check(rule, check, bench);
    }
  }

  const inOrder = Object.keys(CHECKS).flatMap((rule) => verdicts.byRule.get(rule) ?? []);
  return { verdicts: inOrder, ...given({ needs: verdicts.needs }) };
}
