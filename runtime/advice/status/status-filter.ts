// The status for a user who may read only a part of the CIB. Health depends on what is hidden, so the states of nodes
// and resources come from the whole status. Names, settings and everything else come from the status of the user's
// view: the readable part of the CIB.

import { given } from "../../kernel/objects.ts";
import { mentions, type Privileges } from "../../model/acl/privileges.ts";
import { baseId } from "../../model/cib/resources.ts";
import { isDisabledNode, withMembers } from "../../model/status/kinds.ts";
import type {
  Activity,
  ClusterStatus,
  ConnectionStatus,
  NodeStatus,
  ResourceStatus,
} from "../../model/status/schema.ts";
import { eachInSteps, type Steps } from "../../model/steps.ts";
import { rolloutProblems } from "../checks/work.ts";
import { NOT_ASSESSED } from "../forecast/readiness.ts";
import { identityOf, merged, problemLine } from "../problem.ts";
import { unfenceableMessage } from "../table/fencing.ts";
import { hiddenProblems } from "./hidden-problems.ts";

const HIDDEN_REASON = "ACLs hide the reason";
const HIDDEN_NODE = "a hidden node";
const HIDDEN_ADVICE = { cause: `${HIDDEN_REASON}.`, fix: "Ask an administrator." };

/** `whole` is the status of `privileges.cib`, and `visible` that of the user's view of it. */
export function* filterStatus(
  whole: ClusterStatus,
  visible: ClusterStatus,
  privileges: Privileges,
): Steps<ClusterStatus> {
  const filter = new StatusFilter(whole, visible, privileges);
  const nodes = whole.nodes.flatMap((node) => filter.node(node) ?? []);
  const resources: ResourceStatus[] = [];
  yield* eachInSteps(whole.resources, (resource) => resources.push(...filter.resources([resource])));

  // A view has problems that the cluster does not have, such as a reference to a hidden resource.
  const actual = new Set(whole.reportedProblems?.map(identityOf));
  const readable = (visible.reportedProblems ?? []).filter(
    (found) => found.code === "observer-disabled" || actual.has(identityOf(found)),
  );
  const rollouts = rolloutProblems(whole.nodes).filter((found) =>
    filter.tells(found.resource ?? "", problemLine(found)),
  );

  const status: ClusterStatus = {
    ...visible,
    maintenance: whole.maintenance,
    fencing: { ...whole.fencing, devices: visible.fencing.devices || Math.min(1, whole.fencing.devices) },
    nodes,
    resources,
    failedOperations: [
      ...whole.failedOperations.filter(({ resource }) => filter.shows(resource)),
      ...visible.failedOperations.filter(({ resource }) => !filter.shows(resource)),
    ],
    // A check waits for the assessment, which may find a fault of a visible resource.
    ...(whole.readiness?.isCurrent === false && { readiness: NOT_ASSESSED }),
    ...(whole.plannedWork && {
      plannedWork: { interrupted: whole.plannedWork.interrupted.filter((id) => filter.shows(id)) },
    }),
    reportedProblems: merged(readable, rollouts),
  };

  const reportedProblems = [...(status.reportedProblems ?? []), ...(yield* hiddenProblems(whole, status, privileges))];
  const problems = new Set([
    ...visible.problems.filter((text) => whole.problems.includes(text)),
    ...(status.fencing.devices > 0 ? nodes.flatMap(unfenceableMessage) : []),
    ...reportedProblems.map(problemLine),
  ]);
  return { ...status, reportedProblems, problems: [...problems] };
}

/** Its methods take parts of the whole status, and return what the user gets of them. */
class StatusFilter {
  readonly #privileges: Privileges;
  readonly #visibleNodes: ReadonlyMap<string, NodeStatus>;
  readonly #hiddenNodes: ReadonlySet<string>;
  readonly #visibleResources: ReadonlyMap<string, ResourceStatus>;

  constructor(whole: ClusterStatus, visible: ClusterStatus, privileges: Privileges) {
    this.#privileges = privileges;
    this.#visibleNodes = new Map(visible.nodes.map((node) => [node.name, node]));
    this.#hiddenNodes = new Set(whole.nodes.map(({ name }) => name).filter((name) => !this.#visibleNodes.has(name)));
    this.#visibleResources = new Map(visible.resources.flatMap(withMembers).map((resource) => [resource.id, resource]));
  }

  shows(instance: string): boolean {
    return this.#visibleResources.has(baseId(instance));
  }

  /**
   * Whether the user may get a text about the resource, although that text is not in the user's view. The user must see
   * the resource and have no ACL that denies anything, and the text must name nothing hidden.
   */
  tells(resource: string, text: string): boolean {
    return !this.#privileges.hasDenial && this.#privileges.sees(resource) && this.#isQuotable(text);
  }

  node(node: NodeStatus): NodeStatus | undefined {
    const visible = this.#visibleNodes.get(node.name);
    if (visible === undefined) return undefined;

    const { reason, connection, leftRunning, restartedUnclean, waitingFence, unfenceable, fenceAdvice, ...readable } =
      visible;
    // The reason why the node cannot be fenced is shown only if the user's view leads to the same reason.
    const knowsFencing = unfenceable === node.unfenceable;
    return {
      ...readable,
      state: node.state,
      standby: node.standby,
      maintenance: node.maintenance,
      ...given({
        reason: node.reason === reason || this.#isQuotable(node.reason ?? "") ? node.reason : undefined,
        connection: shownConnection(node, connection),
        leftRunning: node.leftRunning && { ...node.leftRunning, resources: leftRunning?.resources ?? visible.running },
        restartedUnclean: node.restartedUnclean,
        waitingFence: node.waitingFence,
        unfenceable: node.unfenceable && (knowsFencing ? unfenceable : `${HIDDEN_ADVICE.cause} ${HIDDEN_ADVICE.fix}`),
        fenceAdvice: node.fenceAdvice && (knowsFencing ? fenceAdvice : HIDDEN_ADVICE),
      }),
    };
  }

  resources(siblings: readonly ResourceStatus[]): ResourceStatus[] {
    return siblings.flatMap((resource) => {
      const { id, unprobedOn } = resource;
      const visible = this.#visibleResources.get(id);
      if (visible === undefined) return [];

      const members = this.resources(resource.members);
      const shown = { ...resource, ...given({ agent: visible.agent }), members };
      if (this.#privileges.seesOnlyMembers(resource))
        return { ...shown, activities: visible.activities, failed: members.some(({ failed }) => failed) };

      return {
        ...shown,
        activities: resource.activities.map((activity) => this.#activity(visible, activity)),
        ...(unprobedOn !== undefined && this.#hiddenNodes.has(unprobedOn) && { unprobedOn: HIDDEN_NODE }),
      };
    });
  }

  /**
   * Filters one instance. The user always learns its state. A reason that is not in the user's view is shown only if
   * the event `degraded` would show it too.
   */
  #activity({ id, activities }: ResourceStatus, activity: Activity): Activity {
    const { degraded, degradedBy, unavailable, warning, detail, figures, ...state } = activity;
    const visible = activities.find(({ node, instance }) => node === state.node && instance === state.instance);

    const reason = degraded && (degraded === visible?.degraded || this.tells(id, degraded) ? degraded : HIDDEN_REASON);
    const isKnown = (text: string): boolean => text === visible?.unavailable || reason?.includes(text) === true;

    return {
      ...state,
      ...given({
        degraded: reason,
        degradedBy: reason === degraded ? degradedBy : undefined,
        unavailable: unavailable && (isKnown(unavailable) ? unavailable : HIDDEN_REASON),
        warning: warning && (visible?.warning ?? HIDDEN_REASON),
        detail: detail && visible?.detail,
        figures: figures && visible?.figures,
      }),
    };
  }

  #isQuotable(text: string): boolean {
    return !this.#privileges.mentionsHidden(text) && mentions(text, this.#hiddenNodes).length === 0;
  }
}

/** Of a hidden connection, the user learns only that its node is meant to be offline. */
function shownConnection(node: NodeStatus, visible: ConnectionStatus | undefined): ConnectionStatus | undefined {
  if (node.connection === undefined) return undefined;

  const { state, owner, hostNode, lacksKey } = node.connection;
  if (visible === undefined) return isDisabledNode(node) ? { state } : undefined;

  const { server, port, host, bundle } = visible;
  return { state, ...given({ owner, server, port, host, hostNode: host && hostNode, bundle, lacksKey }) };
}
