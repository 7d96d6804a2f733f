// Records evidence: the fact that the fault or situation of a conformance rule has really reached the plugin. A rule
// without evidence counts as not checked, even if its scenario has found nothing wrong.

import { AsyncLocalStorage } from "node:async_hooks";
import { type Origin, Violation } from "./finding.ts";

export const UNREACHED = "its fault did not reach the plugin";

const current = new AsyncLocalStorage<{ readonly evidence: Evidence; readonly rule: string }>();

/** The evidence of one report. */
export class Evidence {
  /** The rules whose fault or situation the plugin has met. */
  readonly rules = new Set<string>();
  /** The fake, such as a command, that the latest call needed and the fake world did not have. */
  lack: string | undefined;

  /** Attributes to `rule` what is recorded during its scenario. */
  async collect(rule: string, scenario: () => Promise<void>): Promise<void> {
    this.lack = undefined;
    await current.run({ evidence: this, rule }, scenario);
  }
}

/**
 * Records that the plugin has met the fault of `rule`; by default, of the rule whose scenario runs. Injected faults are
 * recorded on delivery. A scenario calls this for a fault that it has made in the fake world.
 */
export function recordEvidence(rule?: string): void {
  const running = current.getStore();
  running?.evidence.rules.add(rule ?? running.rule);
}

export function recordLack(lack: string | undefined): void {
  const running = current.getStore();
  if (running !== undefined) running.evidence.lack = lack;
}

function currentRule(): string {
  return current.getStore()?.rule ?? "";
}

/** A violation of the rule whose scenario runs. */
export function violation(seen: string, ...origins: readonly Origin[]): Violation {
  return new Violation(currentRule(), seen, ...origins);
}

/** Runs a preparation or a control, whose faults prove nothing about the rule. */
export async function withoutEvidence<Result>(work: () => Promise<Result>): Promise<Result> {
  return await current.run({ evidence: new Evidence(), rule: currentRule() }, work);
}
