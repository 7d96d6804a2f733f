// Tells why the loss of a node is not survived, by predicting it again in two idealized copies of the cluster
// (ideal-cib.ts). If it fails even without defects and without planned work, the configuration is the cause. If it
// fails without defects, but only while the planned work lasts, that work is the cause. Otherwise a defect is.
//
// A defect is anything that has gone wrong, such as a failed resource or an offline node. Planned work is standby,
// maintenance or a move. See "The cause of a failure" in docs/internals/forecast.md.

import { runTransition } from "../../formats/simulate/run-transition.ts";
import type { Element } from "../../kernel/cib/element.ts";
import { isConnected } from "../../model/cib/remote-nodes.ts";
import type { Steps } from "../../model/steps.ts";
import { INFINITY, parseScore } from "../../model/values/score.ts";
import { type Cluster, schedule } from "../../services/scheduler/mod.ts";
import { readCluster } from "../../services/scheduler/read.ts";
import { isStalledBy, type Replicated } from "./candidates.ts";
import type { ServiceChange } from "./changes.ts";
import { canAct, playFailover, type Situation, scheduleOptions } from "./failover.ts";
import { fenceProspect } from "./fencing.ts";
import { withoutDefects, withoutPlannedWork, withReachable, withReadyReplicas, withReturned } from "./ideal-cib.ts";
import { fencedRemotes } from "./remote-nodes.ts";
import { readServices } from "./services.ts";
import { type JoinedReport, type LostNode, type NamedNode, survivorsOf } from "./survivors.ts";
import { type FailureCause, isOutage } from "./types.ts";

export class Causes {
  /** The cluster without defects and without planned work. */
  readonly #designed: IdealCluster;
  /** The cluster without defects. An offline node counts as a defect, unless it is in standby or in maintenance. */
  readonly #repaired: IdealCluster;

  constructor(actual: Situation, replicated: readonly Replicated[]) {
    const { report, cluster } = actual;
    const expected = report.nodes.filter(({ name }) => !isAwayAsPlanned(cluster, name));

    this.#designed = new IdealCluster(actual, replicated, report.nodes, withoutPlannedWork);
    this.#repaired = new IdealCluster(actual, replicated, expected, (cib) => cib);
  }

  /** Why the other nodes would lack quorum, or could not fence the node. */
  ofParalysis(node: LostNode): FailureCause {
    if (!this.#designed.couldAct(node)) return "configuration";
    return this.#repaired.couldAct(node) ? "defect" : "planned";
  }

  /** The cause of each outage, by service. */
  *ofOutages(node: LostNode, outages: readonly ServiceChange[]): Steps<Map<string, FailureCause>> {
    const causes = new Map<string, FailureCause>();
    for (const [cause, ideal] of [
      ["configuration", this.#designed],
      ["planned", this.#repaired],
    ] as const) {
      const open = outages.filter(({ service }) => !causes.has(service.id));
      if (open.length === 0) break;

      const { down, stalled } = yield* ideal.outages(node);
      for (const { service, kind } of open)
        if ((kind === "stalled" ? stalled : down).has(service.id)) causes.set(service.id, cause);
    }
    return new Map(outages.map(({ service: { id } }) => [id, causes.get(id) ?? "defect"]));
  }
}

/**
 * The ids of the services that must be colocated with an unpromoted replica, and for which the changes leave no fit
 * one. A replica is fit if it has a promotion score that is not negative.
 */
export function withoutReplica({ colocations, nodes }: Cluster, changes: readonly ServiceChange[]): string[] {
  const isFit = (id: string, name: string): boolean => {
    const score = nodes.find((node) => node.name === name)?.attributes.get(`master-${id}`);
    return (parseScore(score ?? "-1") ?? 0) >= 0;
  };

  // One of the remaining copies is the primary.
  const exhausted = changes
    .filter(({ service, running }) => running.filter((node) => isFit(service.id, node)).length < 2)
    .map(({ service }) => service.id);

  return colocations
    .filter(({ primaryRole, score }) => primaryRole === "Unpromoted" && score >= INFINITY)
    .filter(({ primary }) => primary.rows.flat().some(({ primitive }) => exhausted.includes(primitive.id)))
    .flatMap(({ dependent }) => dependent.rows.flat().map(({ primitive }) => primitive.id));
}

export function isAwayAsPlanned({ nodes, definitions }: Cluster, name: string): boolean {
  const { standby, maintenance } = nodes.find((node) => node.name === name) ?? {};
  return standby === "attribute" || maintenance === true || definitions.properties.maintenance;
}

class IdealCluster {
  readonly #actual: Situation;
  readonly #replicated: readonly Replicated[];
  readonly #present: readonly NamedNode[];
  readonly #edit: (cib: Element, epochMs: number) => Element;
  /** It has the actual CIB, which tells which nodes have a vote and a watchdog. */
  readonly #report: JoinedReport;
  #settled: Situation | undefined;

  /** `present`: the members that are online in the ideal cluster, even if they are offline now. */
  constructor(
    actual: Situation,
    replicated: readonly Replicated[],
    present: readonly NamedNode[],
    edit: (cib: Element, epochMs: number) => Element,
  ) {
    this.#actual = actual;
    this.#replicated = replicated;
    this.#present = present;
    this.#edit = edit;
    this.#report = idealReport(actual.report, present);
  }

  couldAct(node: LostNode): boolean {
    const { survivors, fence } = this.#prospects(node);
    // An unarmed watchdog is a defect, like a device that fails.
    return canAct(survivors, fence.outlook.code === "watchdog" ? "ready" : fence.outlook.code);
  }

  /** The ids of the services that would not recover, and of those that would accept no writes. */
  *outages(node: LostNode): Steps<Record<"down" | "stalled", ReadonlySet<string>>> {
    this.#settled ??= yield* this.#settle();
    const loss = { node, ...this.#prospects(node), canRecover: true, agentEdits: [] };
    const { changes } = yield* playFailover(this.#settled, loss);

    const idsOf = (some: readonly ServiceChange[]) => new Set(some.map(({ service }) => service.id));
    return {
      down: idsOf(changes.filter(isOutage)),
      stalled: idsOf(changes.filter((change) => this.#stalls(change))),
    };
  }

  #prospects(node: LostNode) {
    const input = { report: this.#report, moment: this.#actual.moment };
    const survivors = survivorsOf(input, node);
    return { survivors, fence: fenceProspect(input, node, survivors) };
  }

  #cib(): Element {
    const { report, cluster } = this.#actual;
    const online = cluster.nodes.filter(({ presence }) => presence === "online").map(({ name }) => name);
    const returning = this.#present.filter(({ name }) => !online.includes(name));
    const remotes = fencedRemotes(report.cib).flatMap(({ name }) => (isConnected(report.cib, name) ? [] : name));

    const repaired = withReachable(withReturned(withoutDefects(report.cib, cluster), returning), remotes);
    return this.#edit(repaired, report.epochMs);
  }

  /** Lets the cluster start the instances that its defects have kept stopped. */
  *#settle(): Steps<Situation> {
    const { moment, durations } = this.#actual;
    const options = scheduleOptions(this.#actual);
    const before = this.#cib();
    const { graph } = schedule(before, { ...options, skipProbes: true });
    yield;

    const after = runTransition(before, graph, { ...options, failures: [], startFailureFatal: true }).cib;
    const cluster = readCluster(after, options);
    const services = readServices(cluster);
    const cib = withReadyReplicas(after, services);
    yield;
    return { report: { ...this.#report, cib }, moment, durations, leanCib: cib, cluster, services };
  }

  /** Whether writes would hang although every replica confirms them. */
  #stalls(change: ServiceChange): boolean {
    const { service } = change;
    const actual = this.#replicated.find((replicated) => replicated.service.id === service.id);
    const count = actual?.failover?.writeQuorum?.count;
    const [primary] = service.promoted;
    if (count === undefined || primary === undefined) return false;

    const replicas = [...service.running].filter((node) => node !== primary);
    const failover = { candidates: replicas, writeQuorum: { count, nodes: replicas } };
    return isStalledBy({ service, primary, failover, replicas, ready: replicas }, change);
  }
}

/**
 * The report as it would be if the `present` members were in the view, no fence device had a problem, and the arbiter
 * or quorum device voted.
 */
function idealReport({ standing, arbiter, ...report }: JoinedReport, present: readonly NamedNode[]): JoinedReport {
  const { members, backendVotes } = standing.view;
  const returning = present.filter(({ id }) => !members.some((member) => member.id === id));
  // A returning member is modelled as a copy of the first member, with its own id.
  const joined = members.slice(0, 1).flatMap((member) => returning.map(({ id }) => ({ ...member, id })));
  const view = {
    ...standing.view,
    members: [...members, ...joined],
    ...(backendVotes?.device === 0 && { backendVotes: { ...backendVotes, device: 1 } }),
  };
  return {
    ...report,
    standing: { ...standing, view },
    fencingProblems: [],
    distrustedDevices: [],
    ...(arbiter && { arbiter: { ...arbiter, votes: true, reachable: true } }),
  };
}
