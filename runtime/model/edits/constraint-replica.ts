// Expands `job with unpromoted db` into the standard constraints that it stands for:
// - with a score, one optional colocation with the replicas;
// - without, a mandatory colocation with the replicas, and a ban from the nodes whose replica is not fit to take over;
// - with `or promoted`, a mandatory colocation with any instance, a preference for the replicas, and the same ban.

import type { Element } from "../../kernel/cib/element.ts";
import { configurationAt } from "../cib/configuration.ts";
import { lastWritten } from "../cib/moment.ts";
import { clonePoolOf, isPromotable } from "../cib/pools.ts";
import { isClone, readResource } from "../cib/resources.ts";
import { commandLine } from "../command-line.ts";
import { findResource, type Refused } from "./plan.ts";

/** Above any usual stickiness, so that the resource leaves the primary again when a replica returns. */
const REPLICA_SCORE = 5_000;

/**
 * Expands a sentence into one sentence for each constraint, the main constraint first. A sentence that is not this
 * shorthand is returned as it is.
 *
 * Each colocation gets influence=false. Otherwise the dependent's stickiness and preferences would count as promotion
 * scores.
 */
export function expanded(cib: Element, sentence: string): readonly string[] | Refused {
  const [subject = "", verb, role, id, ...rest] = sentence.trim().split(/\s+/);
  const score = rest.length === 1 ? rest.find((token) => /^\d+$/.test(token)) : undefined;
  const hasFallback = rest.length === 2 && rest[0] === "or" && rest[1] === "promoted";
  const isShorthand = verb === "with" && role === "unpromoted" && (rest.length === 0 || score || hasFallback);
  if (!isShorthand || id === undefined) return [sentence];

  const place = findResource(cib, id);
  if ("refused" in place) return place;

  const [top = place.element] = place.parents;
  const service = readResource(configurationAt(cib, lastWritten(cib)), top);
  if (!isPromotable(service)) {
    const command = commandLine("constraint", "add", subject, "with", id);
    return { refused: `${id} is not promotable, so it has no replica. Use: ${command}`, code: "not-promotable" };
  }

  const withReplica = `${subject} with unpromoted ${id}`;
  if (score !== undefined) return [`${withReplica} ${score} influence=false`];

  const colocations = hasFallback
    ? [`${withReplica} ${REPLICA_SCORE} influence=false`, `${subject} with ${id} influence=false`]
    : [`${withReplica} influence=false`];

  // Also ban the nodes whose replica has no promotion score: it is starting, being copied, behind or damaged. The ban
  // is possible only for an anonymous clone of a primitive, which has that score in one node attribute.
  const [content] = service.children;
  if (!isClone(top) || content?.config.name !== "primitive" || clonePoolOf(service).unique) return colocations;

  const attribute = `master-${content.id}`;
  return [...colocations, `${subject} never-on nodes where not_defined ${attribute} or ${attribute} lt 0`];
}
