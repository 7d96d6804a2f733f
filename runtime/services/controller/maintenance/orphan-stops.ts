// Gives each orphan the timeout and on-fail of the stop that it had when it was deleted. With the defaults, a slow database would get its node fenced for a
// rename.
//
// They come from the history of the configuration, which every node stores. They are written to the orphan's <lrm_resource>, so that all who plan from the CIB
// agree.

import { childNamed, childrenNamed, type Element } from "../../../kernel/cib/element.ts";
import { reverted } from "../../../kernel/cib/history.ts";
import type { CibEdit, LogSnapshot } from "../../../kernel/messages.ts";
import { baseId } from "../../../model/cib/resources.ts";
import { configSection } from "../../../model/cib/sections.ts";
import { historiesOf, ORPHAN_ON_FAIL, ORPHAN_TIMEOUT } from "../../../model/history/entries.ts";
import { define } from "../../scheduler/define/define.ts";
import { operationOf } from "../../scheduler/define/operations.ts";
import type { ControllerContext } from "../effects.ts";
import { historyPath } from "../status/results.ts";
import { isConfigured } from "./kept-services.ts";

type StopSettings = Readonly<Record<string, string | null>>;

/** Call before each plan, because a cleanup or a restart of its node replaces the history. */
export function recordOrphanStops(context: ControllerContext): void {
  const { working } = context.writer;
  const states = childrenNamed(childNamed(working, "status"), "node_state");
  const orphans = states.flatMap((state) =>
    orphansOn(working, state).map(({ attributes }) => ({ nodeId: state.attributes["id"] ?? "", attributes })),
  );
  const log = orphans.length === 0 ? undefined : context.config.storedLog?.();
  if (log === undefined) return;

  const ids = orphans.map(({ attributes }) => baseId(attributes["id"] ?? ""));
  const settings = lastStops(ids, log, context);

  const edits = orphans.flatMap(({ nodeId, attributes: { id = "", ...present } }): CibEdit[] => {
    const attributes = settings.get(baseId(id)) ?? {};
    if (Object.entries(attributes).every(([name, value]) => (present[name] ?? null) === value)) return [];
    return [{ edit: "set", path: [...historyPath(nodeId), { name: "lrm_resource", id }], attributes }];
  });
  // A report is dropped at a view change, after which the history may be gone.
  if (edits.length > 0) context.writer.report(edits, undefined);
}

/** The resources section that each node_state has no orphans by. Between two plans, most nodes report nothing new. */
const checked = new WeakMap<Element, Element | undefined>();

function orphansOn(cib: Element, state: Element): Element[] {
  const resources = configSection(cib, "resources");
  if (resources !== undefined && checked.get(state) === resources) return [];

  const orphans = historiesOf(state).filter(({ attributes }) => !isConfigured(cib, attributes["id"] ?? ""));
  if (orphans.length === 0) checked.set(state, resources);
  return orphans;
}

/** By stored document, then by primitive. Empty for one that the history does not reach back to. */
const found = new WeakMap<Element, Map<string, StopSettings>>();

function lastStops(ids: readonly string[], log: LogSnapshot, context: ControllerContext): Map<string, StopSettings> {
  const known = found.get(log.cib) ?? new Map<string, StopSettings>();
  found.set(log.cib, known);

  const wanted = new Set(ids.filter((id) => !known.has(id)));
  for (const id of wanted) known.set(id, {});

  const { md5Hex, timeZoneOffsetMinutes } = context.config;
  const options = { nowEpochSeconds: Math.floor(context.epochMs / 1000), md5Hex, timeZoneOffsetMinutes };
  let document: Element | undefined = log.cib;
  for (const change of log.history.toReversed()) {
    if (wanted.size === 0) break;

    const earlier: Element | undefined = reverted(document, change);
    if (earlier === undefined) break;
    document = earlier;
    if (![...wanted].some((id) => isConfigured(earlier, id))) continue;

    const definitions = define(earlier, options);
    for (const primitive of definitions.primitives) {
      if (!wanted.delete(primitive.id)) continue;
      const { timeoutMs, meta } = operationOf(definitions, primitive, "stop", 0);
      known.set(primitive.id, { [ORPHAN_TIMEOUT]: `${timeoutMs}ms`, [ORPHAN_ON_FAIL]: meta.get("on-fail") ?? null });
    }
  }
  return known;
}
