// Says under which key a pager is told of each problem, and of what it may be an effect. Problems that have one key share
// a page, so the key stays the same while a fault develops: a node is lost, then fenced, then offline.

import { CLUSTER_KEY, type KeyedProblem, nodeKey } from "../../services/alerts/problems/findings.ts";
import { type Problem, problemLine } from "../problem.ts";
import { FAULTS } from "../table/failover.ts";
import { isKeyOf } from "../table.ts";

export type Topic = Pick<KeyedProblem, "key" | "causes">;

/** What the status and the configuration say about the subjects of problems. */
export interface Subjects {
  /** The topic of the resource's outermost group or clone. */
  readonly ofResource: (id: string) => Topic;
  readonly resourcesIn: (text: string) => readonly string[];
  readonly isGuest: (node: string) => boolean;
}

/** The causes that can explain nearly anything. */
export const OUTAGES = [CLUSTER_KEY, nodeKey("*"), "maintenance-overdue"];

export const resourceKey = (id: string): string => `resource/${id}`;
export const FENCING: Topic = { key: "fencing", causes: OUTAGES };
const FAILOVER = "failover";
/** The patterns of the keys that only an assessment can end. */
export const ASSESSED_KEYS = [`${FAILOVER}*`, FENCING.key, "arbiter"];

/** The operator has asked for these, or the cluster knows them to be effects of planned work. */
const PLANNED = new Set(["override", "node-restricted", "planned-interruption", "rollout-running"]);

type Rule = (problem: Problem, subjects: Subjects) => Topic;

const ofCluster: Rule = () => ({ key: CLUSTER_KEY, causes: [] });
const shared =
  (key: string, ...causes: string[]): Rule =>
  () => ({ key, causes: [...OUTAGES, ...causes] });

const ofNode: Rule = ({ node = "" }, { isGuest }) => ({
  key: nodeKey(node),
  causes: isGuest(node) ? [...OUTAGES, resourceKey("*")] : [CLUSTER_KEY],
});

const ofResource: Rule = (problem, subjects) =>
  problem.resource === undefined ? shared("services")(problem, subjects) : subjects.ofResource(problem.resource);

/** A fault names its service only in its text. The same defect of a service on several nodes is one problem. */
const ofFault: Rule = (problem, subjects) => {
  const [id] = subjects.resourcesIn(problemLine(problem));
  if (id === undefined) return shared(FAILOVER, resourceKey("*"))(problem, subjects);

  const { key, causes } = subjects.ofResource(id);
  return { key: `${FAILOVER}/${key}`, causes: [...causes, key] };
};

/** An agent's warning may last for days, so it must not share the page of its service's failures. */
const ofWarning: Rule = ({ resource = "" }, subjects) => {
  const { key, causes } = subjects.ofResource(resource);
  return { key: `attention/${key}`, causes: [...causes, key] };
};

const RULES: ReadonlyMap<string, Rule> = new Map(
  (
    [
      [ofCluster, "no-quorum not-primary"],
      [ofNode, "node-offline node-unclean fence-failed fence-waits node-left-running node-changing node-unreachable"],
      [ofNode, "remote-key-missing remote-unobserved"],
      [ofResource, "resource-blocked resource-failed resource-failures resource-stopped resources-unprobed no-primary"],
      [ofResource, "resource-unknown instance-unknown role-changing resource-degraded agent-uncallable waits-for-data"],
      [ofWarning, "resource-warning"],
      [shared("services", "no-fence-device"), "resources-waiting shutdown-lock"],
      [() => FENCING, "fence-device fencing-impaired unfenceable shared-disk-lost"],
      [shared("arbiter"), "arbiter arbiter-unavailable quorum-device"],
      [shared("links"), "link-down link-lost packets-dropped"],
      [shared(FAILOVER, resourceKey("*"), `${FAILOVER}/*`, FENCING.key, "arbiter"), "failover-fails capacity"],
      [() => ({ key: `${FAILOVER}/clocks`, causes: [CLUSTER_KEY] }), "clock-skew"],
      // The last two usually have the same cause on all nodes.
      [({ code }: Problem) => ({ key: code, causes: [] }), "maintenance-overdue priority-missing observer-disabled"],
      [shared("patch-halted"), "patch-halted"],
    ] as const
  ).flatMap(([rule, codes]) => codes.split(" ").map((code) => [code, rule] as const)),
);

/** Undefined for planned work. */
export function topicOf(problem: Problem, subjects: Subjects): Topic | undefined {
  const { code, subject } = problem;
  if (PLANNED.has(code)) return undefined;

  const rule = RULES.get(code) ?? (isKeyOf(FAULTS, code) ? ofFault : undefined);
  return rule?.(problem, subjects) ?? { key: subject === undefined ? code : `${code}/${subject}`, causes: [] };
}
