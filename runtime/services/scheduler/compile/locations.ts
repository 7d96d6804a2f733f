// Location constraints: a score for one node, or a rule that is evaluated for every node.

import { childNamed, type Element } from "../../../kernel/cib/element.ts";
import { earliest } from "../../../kernel/machine.ts";
import { flatMap, sortInPlace } from "../../../kernel/objects.ts";
import { valuesOf } from "../../../model/cib/attribute-sets.ts";
import { idOf } from "../../../model/cib/elements.ts";
import { readResourcePattern } from "../../../model/values/pattern.ts";
import { type RuleInput, ruleHolds } from "../../../model/values/rule.ts";
import { parseScore } from "../../../model/values/score.ts";
import type { Definitions, Role, Values } from "../define/definitions.ts";
import { parametersOf } from "../define/parameters.ts";
import { choiceOf } from "../define/settings.ts";
import { nodesNamed } from "../observe/queries.ts";
import type { Node } from "../observe/state.ts";
import type { Location, Subject } from "./cluster.ts";
import { ConstraintFault, roleIn, type Scope, scoreIn, setsOf, sideOf } from "./reading.ts";

const DISCOVERY = ["always", "never", "exclusive"] as const;

/** A resource that a constraint applies to. */
interface Target {
  readonly subject: Subject;
  readonly role: string | undefined;
  /** The match of rsc-pattern and its groups, for %0 to %9. */
  readonly groups?: readonly (string | undefined)[] | undefined;
}

export function locationsOf(scope: Scope, constraint: Element): Location[] {
  const { id = "", node: nodeName, score, "resource-discovery": written } = constraint.attributes;
  const discovery = choiceOf(DISCOVERY, written) ?? "always";
  const targets = targetsOf(scope, constraint);

  if (nodeName !== undefined && score !== undefined) {
    const value = scoreIn(scope, score);
    const node = nodesNamed(scope.observation.nodes, nodeName)[0];
    if (node === undefined) return [];
    const scores = new Map([[node, value]]);
    const origin = { constraint: id };
    return targets.map(({ subject, role }) => ({ subject, role: placedRole(role), scores, discovery, origin }));
  }

  const reference = childNamed(constraint, "rule");
  const rule = reference && scope.observation.definitions.ruleInput.resolve(reference);
  if (rule === undefined) throw new ConstraintFault("it has neither a node with a score nor a rule");
  return targets.map((target) => ({
    subject: target.subject,
    role: placedRole(rule.attributes["role"] ?? target.role),
    ...evaluate(scope, rule, target),
    discovery,
    origin: { constraint: id, element: idOf(rule) },
  }));
}

/** The nodes that any of the locations names, in the order of `Node.index`. */
export function nodesNamedBy(locations: readonly Location[]): Node[] {
  const named = new Set(flatMap(locations, ({ scores }) => [...scores.keys()]));
  return sortInPlace([...named], (left, right) => left.index - right.index);
}

/** An instance is unpromoted before it is promoted, so a constraint on that role holds for both. */
function placedRole(text: string | undefined): Role | undefined {
  const role = roleIn(text);
  return role === "Unpromoted" ? undefined : role;
}

function targetsOf(scope: Scope, constraint: Element): Target[] {
  const { rsc, role, "rsc-pattern": source } = constraint.attributes;
  if (rsc !== undefined || source === undefined) {
    const sets = setsOf(scope, constraint);
    return flatMap(sets.length > 0 ? sets : [sideOf(scope, constraint, "rsc", {})], ({ subjects, attributes }) =>
      subjects.map((subject) => ({ subject, role: attributes["role"] ?? role })),
    );
  }

  const read = readResourcePattern(source);
  if ("fault" in read)
    throw new ConstraintFault(`its rsc-pattern "${source}" cannot be read: ${read.fault.replace(/\.$/, "")}`);
  return flatMap(scope.names.wholes, (subject) => {
    const groups = read.pattern.match(subject.id);

    // A pattern selects the resources that match. An inverted pattern selects those that do not.
    return (groups === undefined) === read.inverted ? [{ subject, role, groups }] : [];
  });
}

function evaluate(
  scope: Scope,
  rule: Element,
  { subject, groups }: Target,
): Pick<Location, "scores" | "changesAtEpochSeconds"> {
  const { definitions, nodes } = scope.observation;
  const expandName = groups && ((name: string) => name.replace(/%(\d)/g, (_, digit) => groups[Number(digit)] ?? ""));
  const scoreOn = scorer(scope, rule, expandName);

  let changesAtEpochSeconds: number | undefined;
  const changesAt = (epochSeconds: number): void => {
    changesAtEpochSeconds = earliest(changesAtEpochSeconds, epochSeconds);
  };

  const { nowEpochSeconds, zoneMinutes, resolve } = definitions.ruleInput;
  const needsParameters = rule.children.some(({ name, attributes }) => name === "rule" || "value-source" in attributes);
  const scores = new Map<Node, number>();
  for (const node of nodes) {
    const input: RuleInput = {
      nowEpochSeconds,
      zoneMinutes,
      resolve,
      changesAt,
      expandName,
      nodeAttributes: node.attributes,
      resourceMeta: subject.definition.meta,
      resourceParameters: needsParameters ? parametersOn(definitions, subject, node) : undefined,
    };
    const score = ruleHolds(rule, input) ? scoreOn(node) : undefined;
    if (score !== undefined) scores.set(node, score);
  }
  return { scores, changesAtEpochSeconds };
}

/** The rule's score for a node on which it holds. A node without a score in the score-attribute gets none. */
function scorer(scope: Scope, rule: Element, expandName: RuleInput["expandName"]): (node: Node) => number | undefined {
  const { score, "score-attribute": written } = rule.attributes;
  if (score !== undefined) {
    const value = scoreIn(scope, score);
    return () => value;
  }
  if (written === undefined)
    throw new ConstraintFault(`rule "${idOf(rule)}" has neither a score nor a score-attribute`);

  const name = expandName?.(written) ?? written;
  const { colors } = scope.observation.definitions.properties;
  return ({ attributes }) => parseScore(attributes.get(name) ?? "", colors);
}

function parametersOn(definitions: Definitions, { definition }: Subject, node: Node): Values {
  if (definition.kind === "primitive") return parametersOf(definitions, definition, node);
  const input = { nodeAttributes: node.attributes, ...definitions.ruleInput };
  return valuesOf(definition.element, "instance_attributes", input);
}
