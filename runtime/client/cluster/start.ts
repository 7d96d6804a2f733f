// Starts all services where they ran before a cluster stop, once the nodes are back.
//
// A cluster stop (stop.ts) leaves a property set in the CIB, the hold, which keeps the services stopped and notes where
// they ran. This change removes it.

import { cautions } from "../../advice/table.ts";
import type { Element } from "../../kernel/cib/element.ts";
import { releaseEdits } from "../../model/edits/cluster-stop.ts";
import { findAnyNode } from "../../model/edits/plan.ts";
import { attributesSetBy } from "../../model/pending-attributes.ts";
import { holdOf, missingRemoteNodes, nodesBefore, ranBefore } from "../../model/records/cluster-stop.ts";
import type { ResourceStatus } from "../../model/status/schema.ts";
import { clusterStatus } from "../../model/status.ts";
import { plural } from "../../model/values/wording.ts";
import { refused, SystoleError } from "../../os/errors.ts";
import { momentNow } from "../../os/time-zone.ts";
import { byPrimitive } from "../../services/scheduler/mod.ts";
import { Change } from "../change/change.ts";
import { scheduleNow } from "../change/plan.ts";
import type { WaitOptions } from "../change/types.ts";
import { readStatus } from "../read-status.ts";
import { queryCib, type Session } from "../session.ts";
import { watch } from "../watch.ts";

const THROTTLE_MS = 500;

/** `apply` first waits for all nodes except those in `without`, whose services start elsewhere. */
export async function startCluster(
  session: Session,
  { without = [] }: { readonly without?: readonly string[] } = {},
): Promise<Change> {
  const { cib } = await queryCib(session);
  const skipped = without.map((name) => {
    const node = findAnyNode(cib, name);
    if ("refused" in node) throw refused("not-found", `${node.refused} Nothing was started.`);
    return node.id;
  });
  return new Change(session, {
    prepare: async (options) => {
      if (holdOf(cib) !== undefined) await awaitNodes(session, skipped, options);
    },
    edit: (now) => releaseEdits(now, [...new Set(skipped)]),
    check: async (_before, after) => cautions(pendingAttributeWarnings(after)),
    // The id of a remote node is also that of its connection.
    goal: (before) => ({ kind: "running", resources: servicesToStart(before).filter((id) => !skipped.includes(id)) }),
  });
}

/** The services that ran before the cluster stop. Leaves out what was deleted or disabled since the stop. */
export function servicesToStart(cib: Element): string[] {
  const ran = ranBefore(cib);
  return clusterStatus(cib).resources.flatMap((resource) => (ran.includes(resource.id) ? enabledParts(resource) : []));
}

/** Warns that the plan is incomplete if a rule needs a node attribute that a starting resource has yet to set. */
function pendingAttributeWarnings(cib: Element): string[] {
  const starting = [...byPrimitive(scheduleNow(cib))].flatMap(([id, { actions }]) =>
    actions.some(({ operation }) => operation === "start") ? [id] : [],
  );
  return attributesSetBy(cib, momentNow(), starting).map(
    ({ name, source }) =>
      `Resources with a rule on ${name} wait for the first result of ${source}. What starts or moves then is not in this plan.`,
  );
}

/**
 * The resource itself, or its members before the first disabled one: in a group, the later members depend on the
 * disabled member.
 */
function enabledParts({ id, disabled, members }: ResourceStatus): string[] {
  if (disabled) return [];
  const parts = members.map(enabledParts);
  const end = parts.findIndex((ids, at) => ids[0] !== members[at]?.id);
  return end < 0 ? [id] : parts.slice(0, end + 1).flat();
}

async function awaitNodes(session: Session, skipped: readonly string[], options: WaitOptions): Promise<void> {
  const { signal, onProgress, timeoutMs = Number.POSITIVE_INFINITY } = options;
  let names: string[] = [];
  let reported = "";
  for await (const _ of watch(session, { timeoutMs, signal, throttleMs: THROTTLE_MS })) {
    const { nodes } = await readStatus(session);
    const { cib } = await queryCib(session);
    const wanted = [...nodesBefore(cib), ...missingRemoteNodes(cib)].filter((id) => !skipped.includes(id));
    const missing = nodes.filter(({ id, state }) => wanted.includes(id) && state !== "online");
    if (missing.length === 0) return;
    names = missing.map(({ name }) => name);
    const all = [...nodes.filter(({ id }) => skipped.includes(id)), ...missing].map(({ name }) => name).join(",");
    const text = `Waiting for ${names.join(", ")}. Start ${plural(names.length, "this node", "these nodes")}, or continue without: systole cluster start --without ${all}`;
    if (text !== reported) onProgress?.({ kind: "waiting", text });
    reported = text;
  }
  throw new SystoleError(
    "nodes-missing",
    `Nothing was started: ${names.join(", ")} ${plural(names.length, "is", "are")} offline.`,
  );
}
