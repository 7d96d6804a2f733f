// Tells why a loss is not survived, by playing it again in the same cluster without its defects (ideal-cib.ts). What
// fails with all nodes in service is caused by the configuration alone. What fails only without those that are absent
// is caused by their absence.

import { runTransition } from "../../formats/simulate/run-transition.ts";
import type { Element } from "../../kernel/cib/element.ts";
import { isConnected } from "../../model/cib/remote-nodes.ts";
import { patchRecordOf } from "../../model/records/patch-turn.ts";
import type { Steps } from "../../model/steps.ts";
import { schedule } from "../../services/scheduler/mod.ts";
import { readCluster } from "../../services/scheduler/read.ts";
import { isStalledBy, type Replicated } from "./candidates.ts";
import type { ServiceChange } from "./changes.ts";
import { canAct, playFailover, type Situation, scheduleOptions } from "./failover.ts";
import { fenceProspect } from "./fencing.ts";
import {
  withoutDefects,
  withoutPlannedWork,
  withReachable,
  withReadyReplicas,
  withReturned,
  withUnreachable,
} from "./ideal-cib.ts";
import { fencedRemotes } from "./remote-nodes.ts";
import { readServices } from "./services.ts";
import { type JoinedReport, type LostNode, membersOf, type NamedNode, survivorsOf } from "./survivors.ts";
import { type FailureCause, isOutage } from "./types.ts";

export class Causes {
  readonly #designed: IdealCluster;
  readonly #depleted: IdealCluster;

  constructor(actual: Situation, replicated: readonly Replicated[]) {
    const { report, cluster } = actual;
    const members = membersOf(report);
    const offline = report.nodes.filter((node) => !members.includes(node));
    const remotes = fencedRemotes(report.cib).flatMap(({ name }) => (isConnected(report.cib, name) ? [] : name));
    const stopped = offline.filter((node) => isMerelyStopped(actual, node));
    const idle = report.nodes.filter(
      ({ name }) => cluster.nodes.find((node) => node.name === name)?.presence !== "online",
    );
    const repaired = (members: readonly NamedNode[]) => withReturned(withoutDefects(report.cib, cluster), members);

    this.#designed = new IdealCluster(actual, replicated, offline, () =>
      withoutPlannedWork(withReachable(repaired(idle), remotes)),
    );
    this.#depleted = new IdealCluster(actual, replicated, stopped, () => withUnreachable(repaired(stopped), remotes));
  }

  /** Why the other nodes would lack quorum, or could not fence the node. */
  ofParalysis(node: LostNode): FailureCause {
    if (!this.#designed.couldAct(node)) return "configuration";
    return this.#depleted.couldAct(node) ? "defect" : "absence";
  }

  /** The cause of each outage, by service. */
  *ofOutages(node: LostNode, outages: readonly ServiceChange[]): Steps<Map<string, FailureCause>> {
    const causes = new Map<string, FailureCause>();
    for (const [cause, ideal] of [
      ["configuration", this.#designed],
      ["absence", this.#depleted],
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

/** A node that was lost has sent an alert, and one in standby, in maintenance or being patched is away as planned. */
function isMerelyStopped({ report, cluster }: Situation, { id, name }: NamedNode): boolean {
  const hasLeft = report.standing.view.departures.some((gone) => gone.id === id && gone.cause === "left");
  const { standby, maintenance } = cluster.nodes.find((node) => node.name === name) ?? {};
  const isPlanned = standby !== undefined || maintenance === true || cluster.definitions.properties.maintenance;
  return hasLeft && !isPlanned && patchRecordOf(report.cib)?.turn?.node !== name;
}

class IdealCluster {
  readonly #actual: Situation;
  readonly #replicated: readonly Replicated[];
  readonly #cib: () => Element;
  /** With the actual CIB, which tells who has a vote and a watchdog. */
  readonly #report: JoinedReport;
  #settled: Situation | undefined;

  /** `returning`: the offline members that are online in it. */
  constructor(
    actual: Situation,
    replicated: readonly Replicated[],
    returning: readonly NamedNode[],
    cib: () => Element,
  ) {
    this.#actual = actual;
    this.#replicated = replicated;
    this.#cib = cib;
    this.#report = idealReport(actual.report, returning);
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

/** The returning members are in the view, every fence device is trusted, and an arbiter or a quorum device votes. */
function idealReport({ standing, arbiter, ...report }: JoinedReport, returning: readonly NamedNode[]): JoinedReport {
  const { members, backendVotes } = standing.view;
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
    ...(arbiter && { arbiter: { ...arbiter, votes: true, reachable: true } }),
  };
}
