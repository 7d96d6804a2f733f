// The edits of `crm_attribute --update` and `--delete`, apart from the transient attributes of a running cluster.

import type { Element } from "../../kernel/cib/element.ts";
import type { CibEdit } from "../../kernel/messages.ts";
import { hasRule } from "../../model/cib/elements.ts";
import { propertyNames } from "../../model/cib/properties.ts";
import { type OptionTarget, refusedOption } from "../../model/edits/options.ts";
import { type EditPlan, plan } from "../../model/edits/plan.ts";
import { isAgentName, markedEdits } from "../../model/records/agent-written.ts";
import { HOLD } from "../../model/records/cluster-stop.ts";
import { CLUSTER_PROPERTIES } from "../../model/validate/options.ts";
import { INTEGER } from "../../model/validate/values.ts";
import { ToolError } from "../exit-codes.ts";
import { expandIncrement } from "./increment.ts";
import { addNodeEntry, addPair, findPairs, type Pair, type Place, targetOf } from "./pairs.ts";

export interface AttributeWrite extends Place {
  /** May be undefined only with `id`. */
  readonly name: string | undefined;
  readonly set: string | undefined;
  readonly id: string | undefined;
  /** Null deletes the attribute. */
  readonly value: string | null;
  /** An agent writes to the running cluster. */
  readonly byAgent: boolean;
}

/**
 * The edits of a write, and the existing pairs that it addresses. The summary for the history omits the value, which
 * may be a secret.
 * @throws ToolError
 */
export function writeEdits(cib: Element, write: AttributeWrite): EditPlan & { readonly pairs: readonly Pair[] } {
  const target = targetOf(cib, write);
  const pairs = addressedPairs(target, write);
  const name = write.name ?? pairs[0]?.name;
  if (name === undefined) throw new ToolError("noSuchObject", `No attribute has the id "${write.id}". Add --name.`);
  const subject = write.scope === "nodes" || write.scope === "status" ? `${name} of ${write.node}` : name;
  if (write.value === null) {
    const deletions = pairs.map(({ path }): CibEdit => ({ edit: "delete", path }));
    return { ...plan(deletions, `delete ${subject}`), pairs };
  }
  const value = expandIncrement(write.value, pairs[0]?.value);
  checkValue(write, name, value);
  const edits =
    pairs.length === 0
      ? [...addNodeEntry(cib, write), addPair(cib, target, { ...write, name, value })]
      : pairs.flatMap((pair): CibEdit[] =>
          pair.value === value ? [] : [{ edit: "set", path: pair.path, attributes: { value } }],
        );
  return { ...plan(isMarked(write, name) ? markedEdits(cib, edits) : edits, `set ${subject}`), pairs };
}

/**
 * Whether the pair is marked as written by an agent, so that applying an older configuration does not roll it back.
 * Cluster properties that Systole defines and the `systole-*` records are never marked.
 */
function isMarked({ byAgent, scope }: AttributeWrite, name: string): boolean {
  if (!byAgent || name.startsWith("systole-")) return false;
  return scope === "nodes" || (scope === "crm_config" && !Object.hasOwn(CLUSTER_PROPERTIES, name));
}

/** The existing pairs that a write changes or deletes. Throws if an operator's write is ambiguous. */
function addressedPairs(target: OptionTarget, { scope, name, set, id, byAgent }: AttributeWrite): Pair[] {
  // Include the aliases of a cluster property. An alias that is set would keep overriding this name.
  const names = name === undefined ? undefined : scope === "crm_config" ? propertyNames(name) : [name];
  const matches = names && ((candidate: string) => names.includes(candidate));
  // Skip the set that `cluster stop` creates (HOLD), unless it is named: `cluster start` deletes it with all its
  // values.
  const all = findPairs(target, { matches, id }).filter((pair) => pair.set.attributes["id"] !== HOLD || set === HOLD);

  // For an agent's attribute, change the copy in the named set and in every set without a rule. Agents and their hooks
  // write with a set name and read without it, so they could read a stale copy.
  if (id === undefined && (byAgent || isAgentName(name ?? "")))
    return all.filter((pair) => pair.set.attributes["id"] === set || !hasRule(pair.set));

  const pairs = all.filter((pair) => set === undefined || pair.set.attributes["id"] === set);
  if (new Set(pairs.map((pair) => pair.name)).size === pairs.length) return pairs;
  const lines = pairs.map((pair) => `  Value: ${pair.value} \t(id=${pair.id})`);
  const remedy = "Nothing was changed. Choose one with --id or --set-name.";
  throw new ToolError("multiple", [`The attribute ${name} is set more than once.`, ...lines, remedy].join("\n"));
}

function checkValue({ scope, utilization }: Place, name: string, value: string): void {
  const invalid = (text: string) => new ToolError("invalidConfiguration", `${text} Nothing was changed.`);
  if (utilization && !INTEGER.accepts(value)) throw invalid(`${name}="${value}" is not ${INTEGER.wanted}.`);
  // `true`: a property with an unknown name is accepted.
  const refusal =
    scope === "crm_config" ? refusedOption(CLUSTER_PROPERTIES, "property", [name, value], true) : undefined;
  if (refusal !== undefined) throw invalid(refusal.refused);
}
