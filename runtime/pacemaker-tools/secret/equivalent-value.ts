// Replaces a parameter's value by one that means the same, such as a password by the reference to it, without a
// restart.
//
// The scheduler restarts a resource whose parameters differ from the digests in its operation history, so the same
// change also updates those digests. See docs/internals/replicated-state.md.

import { planChange } from "../../client/change/plan.ts";
import type { SecretParameter } from "../../client/pacemaker-secrets.ts";
import type { Element } from "../../kernel/cib/element.ts";
import type { CibEdit } from "../../kernel/messages.ts";
import { baseId } from "../../model/cib/resources.ts";
import { historyPlaces } from "../../model/cib/status-section.ts";
import { parametersOf, setOption } from "../../model/edits/options.ts";
import { findResource, stepTo } from "../../model/edits/plan.ts";
import { orThrow } from "../../os/errors.ts";
import { md5Hex } from "../../os/md5.ts";
import { localZone } from "../../os/time-zone.ts";
import { changeOf, currentDigests, define, observe } from "../../services/scheduler/read.ts";
import { withEdits } from "../cib-store.ts";
import { ToolError } from "../exit-codes.ts";

/** @throws ToolError if the cluster would still act on the change, as for a fence device that has unfenced the nodes */
export function equivalentValueEdits(cib: Element, { resource, parameter }: SecretParameter, value: string): CibEdit[] {
  const setting = setOption(cib, parametersOf(orThrow(findResource(cib, resource))), parameter, value);
  const edits = [...setting, ...digestEdits(cib, withEdits(cib, setting))];

  const [action] = planChange(cib, withEdits(cib, edits)).actions;
  if (action === undefined) return edits;

  const effect = `The change would cause "${action.verb} ${action.subject}", so nothing was changed.`;
  throw new ToolError("unsafe", `${effect} To accept that, use "systole secret" and "systole resource update".`);
}

/**
 * Updates the digests that only this change makes outdated. An entry that was outdated before keeps its digests, so its
 * restart still happens. Recurring monitors are skipped: the cluster reschedules them, which disturbs nothing.
 */
function digestEdits(before: Element, after: Element): CibEdit[] {
  const options = { nowEpochSeconds: Math.floor(Date.now() / 1000), md5Hex, timeZoneOffsetMinutes: localZone };
  const old = define(before, options);
  const next = define(after, options);
  const nodes = new Map(observe(old).nodes.map((node) => [node.name, node]));
  const [oldPrimitives, nextPrimitives] = [old, next].map(
    ({ primitives }) => new Map(primitives.map((primitive) => [primitive.id, primitive])),
  );

  return historyPlaces(before).flatMap(({ nodeName, history, path }) => {
    const id = baseId(history.attributes["id"] ?? "");
    const node = nodes.get(nodeName);
    const was = oldPrimitives?.get(id);
    const is = nextPrimitives?.get(id);
    if (node === undefined || was === undefined || is === undefined) return [];

    return history.children
      .filter((entry) => entry.attributes["interval"] === "0")
      .filter((entry) => changeOf(old, was, node, entry) === "none" && changeOf(next, is, node, entry) !== "none")
      .map((entry): CibEdit => {
        return { edit: "set", path: [...path, stepTo(entry)], attributes: currentDigests(next, is, node, entry) };
      });
  });
}
