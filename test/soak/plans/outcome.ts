// The effect of a plan on the services: what it changes, and what runs at its end.

import { inRunningOrder, planSteps } from "../../../runtime/formats/plan-equivalence.ts";
import { childNamed, type Element, withChildren } from "../../../runtime/kernel/cib/element.ts";
import type { Cluster } from "../../../runtime/services/scheduler/compile/cluster.ts";
import { type Change, Course, changesRole, isFence } from "../../../runtime/services/scheduler/verify/course.ts";
import { Precedence } from "../../../runtime/services/scheduler/verify/precedence.ts";
import type { GraphAction, Synapse, TransitionGraph } from "../../../runtime/services/transition.ts";

export interface Outcome {
  readonly graph: TransitionGraph;
  readonly changes: readonly Change[];
  /** It changes a role, fences or unfences. */
  readonly disturbs: boolean;
  /** The names of the fenced nodes. */
  readonly fenced: string;
  /** "RESOURCE NODE" for each copy at the end. */
  readonly copies: readonly string[];
  /** Those of them that are promoted. */
  readonly primaries: readonly string[];
  /** One entry for each copy at the end, and another for each primary. */
  readonly serving: readonly string[];
}

export function outcomeOf(cluster: Cluster, graph: TransitionGraph): Outcome {
  const course = new Course(cluster, new Precedence(graph.synapses));
  const { changes } = course;
  const actions = graph.synapses.map(({ action }) => action);
  const fenced = actions.filter(isFence).map(({ node }) => node);

  const units = course.unitsOf(cluster.instances);
  const copies = units.flatMap(({ id, after }) => [...after.keys()].map(({ name }) => `${id} ${name}`));
  const primaries = units.flatMap(({ id, after }) =>
    [...after].flatMap(([{ name }, role]) => (role === "Promoted" ? `${id} ${name}` : [])),
  );
  const serving = units.flatMap(({ id, after }) =>
    [...after.values()].flatMap((role) => (role === "Promoted" ? [id, `${id} primary`] : id)),
  );

  return { graph, changes, disturbs: actions.some(disturbs), fenced: fenced.sort().join(), copies, primaries, serving };
}

function disturbs(action: GraphAction): boolean {
  const { kind, operation } = action;
  return (changesRole(action) && operation !== "reload-agent") || (kind === "cluster" && operation === "stonith");
}

/** No agent experiences an action that waits in a cycle, or for one that is missing. */
export function withoutDeadActions(graph: Element): Element {
  const runnable = new Set([...inRunningOrder(planSteps(graph)).values()].map(({ action }) => action));
  const canRun = (synapse: Element) => childNamed(synapse, "action_set")?.children.some((it) => runnable.has(it));
  return withChildren(graph, graph.children.filter(canRun));
}

/** The actions of a <transition_graph> that wait neither in a cycle nor for one that is missing. */
export function runnablePart(graph: Element, mustStop: boolean): { synapses: Synapse[]; isStuck: boolean } {
  const steps = planSteps(graph);
  const runnable = inRunningOrder(steps);

  const synapses = [...runnable.values()].map(({ action, inputs }, id) => ({
    id,
    priority: 0,
    action: actionOf(action),
    // What waits for the clearing of a fail count does not need what that waits for.
    inputs: action.attributes["operation"] === "clear_failcount" ? [] : inputs.map(Number),
  }));

  // The release blocks an action by leaving out its input, which is a fault only for the stops that a lost quorum
  // demands.
  const present = [...steps].map(
    ([id, step]) => [id, { ...step, inputs: step.inputs.filter((input) => steps.has(input)) }] as const,
  );
  const holdsStop = [...steps].some(([id, { action }]) => !runnable.has(id) && changesRole(actionOf(action)));
  const isStuck = inRunningOrder(new Map(present)).size < steps.size || (mustStop && holdsStop);
  return { synapses, isStuck };
}

function actionOf(action: Element): GraphAction {
  const { id, operation = "", operation_key: operationKey = "", on_node: node } = action.attributes;
  const primitive = childNamed(action, "primitive")?.attributes;
  return {
    id: Number(id),
    kind: action.name === "rsc_op" ? "resource" : action.name === "crm_event" ? "cluster" : "pseudo",
    operation,
    operationKey,
    node,
    primitive: primitive && { id: "", class: "", type: "", ...primitive },
    attributes: childNamed(action, "attributes")?.attributes ?? {},
  };
}
