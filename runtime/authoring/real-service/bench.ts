// The test bench of `systole conform --real`, which each check gets: the agent, its resource and the real service, with
// the steps that bring them into a known state. The "parts" of a service are its processes, addresses and mounts
// (service.ts). `recordEvidence` notes that a check's fault was injected; without that, its rule stays unchecked.

import { recordEvidence } from "../../../sdk/testing/conformance/evidence.ts";
import { NotChecked, Violation } from "../../../sdk/testing/conformance/finding.ts";
import type { HostedAgent } from "./hosted-agent.ts";
import { type Resource, STARTED_PROMOTED } from "./resource.ts";
import type { RuleName } from "./rules.ts";
import { formatParts, type Part, Service, signalAll, without } from "./service.ts";

/**
 * The timeout of a first try, where an agent might otherwise use up its whole timeout. Only a failure within the
 * agent's own timeout proves a violation.
 */
export const SHORT_TIMEOUT_MS = 2_500;

export interface Check {
  /** The agent's function without which the rule does not apply, such as `promotion.promote`. */
  readonly needs?: string;
  /** Throws Violation or NotChecked. It may leave the service running or stopped, but not damaged. */
  (bench: Bench): Promise<void>;
}

export function needing(needs: string, check: Check): Check {
  return Object.assign(check, { needs });
}

export type Checks = Partial<Record<RuleName, Check>>;

/** A violation of a rule. `when` describes the situation and `what` the observation, each as a clause. */
export function violation(rule: RuleName, when: string, what: string): Violation {
  return new Violation(rule, when === "" ? what : `${when}, ${what}`);
}

export class Bench {
  readonly agent: HostedAgent;
  readonly resource: Resource;
  readonly sibling: Resource | undefined;
  readonly service: Service;
  hasStarted = false;
  /** False once a promotion was not possible. */
  #mayPromote = true;

  /** Create it after the setup: whatever exists at this time does not count as a part of the service. */
  constructor(agent: HostedAgent, resource: Resource, sibling: Resource | undefined) {
    this.agent = agent;
    this.resource = resource;
    this.sibling = sibling;
    this.service = new Service(agent);
  }

  /** Starts the service. A failure violates `rule`, or `ruleIfPromoted` if the service has come up promoted. */
  async start(rule: RuleName, when = "", ruleIfPromoted: RuleName = "starts-unpromoted"): Promise<void> {
    this.service.endSetup();
    const failure = await this.resource.operate("start");
    if (failure !== undefined) throw violation(failure === STARTED_PROMOTED ? ruleIfPromoted : rule, when, failure);
    this.hasStarted = true;
  }

  /** Stops the service, and expects that nothing is left. */
  async stop(rule: RuleName, when = "", limitMs?: number): Promise<void> {
    const before = this.service.parts();
    const failure = await this.resource.operate("stop", limitMs);
    const left = await this.service.lasting();

    // If all that is left is new, the stop has worked, and something has started the service again.
    if (left.length > 0 && without(left, before).length === left.length)
      throw violation("stays-stopped", when, `${formatParts(left)} appeared after \`stop\``);
    if (failure !== undefined) throw violation(rule, when, failure);
    if (left.length > 0) throw violation(rule, when, `\`stop\` succeeded and left ${formatParts(left)}`);
  }

  async expect(state: "running" | "promoted", rule: RuleName, when: string): Promise<void> {
    const reading = await this.resource.monitor();
    if (reading.state !== state) throw violation(rule, when, reading.text);
  }

  async ensureStopped(): Promise<void> {
    if (this.agent.cluster.roleOf(this.resource.id) === "promoted") await this.resource.operate("demote");
    if (this.resource.mayRun || this.service.parts().length > 0) await this.stop("stop-leaves-nothing");
  }

  async ensureRunning(): Promise<void> {
    if (this.resource.mayRun && (await this.resource.monitor()).state === "running") return;
    await this.ensureStopped();

    const rule = this.hasStarted ? "starts-after-stop" : "start-works";
    await this.start(rule);
    await this.expect("running", rule, "after a start");
  }

  /**
   * Runs the service, and promotes it if possible: the promoted role has the clients and the data, while an unpromoted
   * instance may only be waiting.
   */
  async ensureServing(): Promise<void> {
    const { resource } = this;
    const isPromoted = this.agent.cluster.roleOf(resource.id) === "promoted";
    if (isPromoted && (await resource.monitor()).state === "promoted") return;

    await this.ensureRunning();
    this.#mayPromote &&= await resource.awaitCandidacy();
    if (!this.#mayPromote || (await resource.operate("promote")) === undefined) return;

    // The promotion has failed, which the rule promote-works reports. Continue unpromoted.
    this.#mayPromote = false;
    await this.reset();
    await this.ensureRunning();
  }

  /** Makes sure that the service is serving, and returns its parts. */
  async parts(): Promise<Part[]> {
    await this.ensureServing();
    const parts = this.service.parts();
    if (parts.length === 0) throw new NotChecked("the service has no process, address or mount");
    return parts;
  }

  /** Kills the serving service. */
  async crash(): Promise<void> {
    await this.service.destroy(await this.parts());
    recordEvidence();
  }

  /** Runs `work` while all processes of the serving service are suspended. */
  async whileFrozen<Result>(work: (processes: readonly Part[]) => Promise<Result>): Promise<Result> {
    await this.ensureServing();
    // Let short-lived helpers end first. Once frozen, they would look like processes that were left behind.
    await this.service.lasting();

    const processes = this.service.parts().filter(({ process }) => process !== undefined);
    if (processes.length === 0) throw new NotChecked("the service has no process");

    await this.service.freeze(processes);
    recordEvidence();
    try {
      return await work(processes);
    } finally {
      signalAll(processes, "SIGCONT");
    }
  }

  /** Ends the service by force, after a check that may have left it in any state. */
  async reset(): Promise<void> {
    await this.service.destroy();
    for (const resource of [this.resource, this.sibling]) {
      if (resource?.mayRun !== true) continue;
      await resource.operate("stop", SHORT_TIMEOUT_MS);
      this.agent.cluster.setRole(resource.id, undefined);
    }
  }
}
