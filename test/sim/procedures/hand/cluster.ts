// The cluster of one case: three nodes with power fencing and the case's on-fail, in which nothing fails by chance.

import { childNamed, type Element, withAttributes, withChildren } from "../../../../runtime/kernel/cib/element.ts";
import { versionOf } from "../../../../runtime/kernel/cib/version.ts";
import type { ChangeOutcome } from "../../../../runtime/kernel/messages.ts";
import { idOf } from "../../../../runtime/model/cib/elements.ts";
import { type EditResult, plan } from "../../../../runtime/model/edits/plan.ts";
import { neverRun } from "../../../../runtime/model/records/never-run.ts";
import { orThrow } from "../../../../runtime/os/errors.ts";
import type { Random } from "../../../../runtime/sim/random.ts";
import type { Computer } from "../../computer.ts";
import { FENCE_DEVICE } from "../../configuration.ts";
import { type Dials, drawDials, NO_OPERATIONS, reduced, withoutFaults } from "../../dials.ts";
import { operation } from "../../elements.ts";
import { allLayers } from "../../layers/all.ts";
import { newestCib } from "../../operations/script.ts";
import { MixedWorld } from "../../remote/drills/mixed-world.ts";
import { everySecond } from "../../run.ts";
import { Trace } from "../../trace.ts";
import { World } from "../../world.ts";
import { type Release, Violation } from "../site.ts";
import type { HandCase } from "./cases.ts";

/** Longer than each monitor's interval, with the recovery that follows. */
export const CALM_MS = 15_000;
/** Longer than any wait of a cluster that works. */
const STUCK_MS = 150_000;
const POLL_MS = 50;

function dialsOf(random: Random): Dials {
  const drawn = drawDials(random, 3, { backend: "datagrams", quorum: "majority", fencing: "power" });
  const { alerts: _alerts, ...dials } = withoutFaults(reduced(drawn));
  return {
    ...dials,
    calm: false,
    changeIntervalMs: 1e9,
    operationWeights: NO_OPERATIONS,
    // A fenced node that returned by itself would cause actions that no preview has.
    stonithAction: "off",
    noQuorumPolicy: "stop",
    startupProbes: true,
    bootMs: 100,
    restartMs: 2_000,
    disk: { ...dials.disk, realStore: false },
    agents: { ...dials.agents, durationMs: 40 },
    devices: { ...dials.devices, durationMs: 100, bannedNodes: 0 },
  };
}

/** Sets on-fail, and removes failure-timeout, whose expiry would cause actions that no preview has. */
function withPolicies(parent: Element, policies: HandCase, resource = ""): Element {
  const { monitorOnFail, stopOnFail } = policies;
  if (idOf(parent) === FENCE_DEVICE) return parent;

  if (parent.name !== "operations") {
    const kept = parent.children.filter(({ attributes }) => attributes["name"] !== "failure-timeout");
    return withChildren(
      parent,
      kept.map((child) => withPolicies(child, policies, idOf(parent))),
    );
  }

  const monitors = parent.children
    .filter(({ attributes }) => attributes["name"] === "monitor")
    .map((monitor) => {
      const isAllowed = monitorOnFail !== "demote" || monitor.attributes["role"] === "Promoted";
      return withAttributes(monitor, { "on-fail": isAllowed ? monitorOnFail : undefined });
    });
  const onFail = stopOnFail === "default" ? undefined : stopOnFail;
  return withChildren(parent, [
    ...monitors,
    withAttributes(operation(resource, "stop", 0, "10s"), { "on-fail": onFail }),
  ]);
}

export class HandCluster {
  readonly world: World;

  /** With a `release`, all nodes run it. */
  constructor(random: Random, release: Release | undefined, print?: (line: string) => void) {
    const [dials, trace] = [dialsOf(random.fork("dials")), new Trace(print)];
    this.world = release
      ? new MixedWorld(random, dials, trace, release)
      : new World(random, dials, allLayers, trace, {});
    for (const node of this.world.members) {
      node.settings.isLastRelease = release !== undefined;
      node.agents.code = release ?? node.agents.code;
    }
  }

  get running(): Computer[] {
    return this.world.members.filter(({ life }) => life !== undefined);
  }

  get coordinator(): Computer | undefined {
    return this.running.find(({ id, life }) => life?.standing?.coordinator === id);
  }

  found(policies: HandCase): void {
    const { members, operators } = this.world;
    for (const node of members) node.switchPower("on", "at the beginning");
    everySecond(this.world);

    let isConfigured = false;
    operators.configure(() => {
      isConfigured = true;
    });
    this.until("the first configuration", () => isConfigured);
    this.wait(1_000);
    this.change("on-fail", (cib) => {
      const resources = childNamed(childNamed(cib, "configuration"), "resources");
      const parent = [{ name: "configuration" }];
      return plan(resources ? [{ edit: "put", parent, element: withPolicies(resources, policies) }] : [], "");
    });

    // A failed stop of a resource that has never run fences nobody.
    this.until("the first starts", () => neverRun(this.cib()).size === 0);
  }

  /** Waits for a quorum. */
  cib(): Element {
    for (let waitedMs = 0; waitedMs < STUCK_MS; waitedMs += POLL_MS) {
      const cib = newestCib(this.world.members);
      if (cib !== undefined) return cib;
      this.wait(POLL_MS);
    }
    throw new Violation("stuck", "there is no quorum");
  }

  /** Returns as soon as the change is committed. */
  change(why: string, make: (cib: Element) => EditResult): void {
    const answers: ChangeOutcome[] = [];
    this.world.note("op", why);
    while (answers.at(-1)?.outcome !== "done") {
      const [cib, count] = [this.cib(), answers.length];
      const { edits } = orThrow(make(cib));
      if (edits.length === 0) return;
      if (count > 5) throw new Violation("stuck", `${why} is refused: ${JSON.stringify(answers.at(-1))}`);

      this.world.operators.change(why, edits, versionOf(cib), (outcome) => answers.push(outcome));
      this.until(why, () => answers.length > count);
      if (answers.at(-1)?.outcome !== "done") this.wait(1_000);
    }
  }

  /** @throws Violation */
  wait(durationMs: number, isDone = (): boolean => false): void {
    const { queue, violations, nowMs } = this.world;
    queue.runUntil(nowMs + durationMs, () => violations.length > 0 || isDone());

    const [violation] = violations;
    if (violation !== undefined) throw new Violation(violation.checker, violation.text);
  }

  /** @throws Violation */
  until(what: string, isDone: () => boolean): void {
    if (!isDone()) this.wait(STUCK_MS, isDone);
    if (!isDone()) throw new Violation("stuck", `${what} does not finish`);
  }
}
