// Finds the pending node attributes: those that a location rule reads, and that a resource which has just started has
// yet to set, such as the first result of a ping.
//
// The coordinator holds a dampened value in memory until it writes it, so a pending attribute can only be inferred from
// the start times in the CIB.

import { childNamed, childrenNamed, type Element } from "../kernel/cib/element.ts";
import { type Configuration, cachedPerConfiguration, configurationAt } from "./cib/configuration.ts";
import { attributesReadBy } from "./cib/elements.ts";
import type { Moment } from "./cib/moment.ts";
import { nodeAttributes } from "./cib/node-attributes.ts";
import { OCF } from "./cib/ocf-codes.ts";
import { baseId, readParameters, readPrimitives } from "./cib/resources.ts";
import { nodeStates } from "./cib/status-section.ts";
import { historiesOf, isLastOperation, recordedResult } from "./history/entries.ts";
import { parseIntervalMs } from "./values/duration.ts";

/** The default of the bundled ping agent and of Pacemaker's. */
const DEFAULT_DAMPENING_MS = 5_000;
/** Added to the dampening: the agent's first monitor, the write, and clocks that differ. */
const MARGIN_MS = 15_000;

export interface PendingAttribute {
  readonly name: string;
  /**
   * The resource whose parameters name the attribute. Absent if no node has the attribute yet, and any resource that
   * has just started may set it.
   */
  readonly source?: string;
}

/**
 * The attributes that are pending at `moment`. An attribute stops being pending if it is still missing after its
 * dampening and a margin.
 */
export function pendingAttributes(cib: Element, moment: Moment): PendingAttribute[] {
  const configuration = configurationAt(cib, moment);
  const names = attributesInRules(configuration);
  if (names.length === 0) return [];
  const sources = sourcesIn(configuration);
  const nodes = nodeStates(cib).map((state) => ({
    attributes: nodeAttributes(configuration, state.attributes["id"] ?? "", state),
    started: historiesOf(state).flatMap((history) => {
      const source = sources.get(baseId(history.attributes["id"] ?? ""));
      if (source === undefined) return [];
      return hasStartedSince(history, moment.nowEpochSeconds * 1000 - source.dampeningMs - MARGIN_MS) ? [source] : [];
    }),
  }));
  return names.flatMap((name): PendingAttribute[] => {
    // An attribute is pending if its source has just started on a node that lacks it. Without such a source, it is
    // pending only if no node has it and any resource has just started.
    const lacking = nodes.filter(({ attributes }) => !attributes.has(name));
    const started = lacking.flatMap((node) => node.started);
    const source = started.find(({ attribute }) => attribute === name);
    if (source !== undefined) return [{ name, source: source.id }];
    return lacking.length === nodes.length && started.length > 0 ? [{ name }] : [];
  });
}

/** The attributes in rules that these primitives set once they run. */
export function attributesSetBy(
  cib: Element,
  moment: Moment,
  primitives: readonly string[],
): Required<PendingAttribute>[] {
  const configuration = configurationAt(cib, moment);
  const names = attributesInRules(configuration);
  return [...sourcesIn(configuration).values()].flatMap(({ id, attribute }) =>
    attribute !== undefined && names.includes(attribute) && primitives.includes(id)
      ? [{ name: attribute, source: id }]
      : [],
  );
}

const attributesInRules = cachedPerConfiguration(({ element }): readonly string[] => {
  const names = childrenNamed(childNamed(element, "constraints"), "rsc_location").flatMap(attributesReadBy);
  return [...new Set(names)].filter((name) => !name.startsWith("#"));
});

/** A resource that may set a node attribute. `attribute` is its name, if the parameters tell. */
interface Source {
  readonly id: string;
  readonly attribute: string | undefined;
  readonly dampeningMs: number;
}

const sourcesIn = cachedPerConfiguration((configuration: Configuration): ReadonlyMap<string, Source> => {
  const sources = readPrimitives(configuration)
    .filter(({ config }) => config.attributes["class"] !== "stonith")
    .map((primitive): Source => {
      const parameters = readParameters(primitive, configuration.input);
      const isPing = /^pingd?$/.test(primitive.config.attributes["type"] ?? "");
      const dampening = parameters.get("dampening") ?? parameters.get("dampen");
      return {
        id: primitive.id,
        attribute: parameters.get("attribute") ?? parameters.get("name") ?? (isPing ? "pingd" : undefined),
        dampeningMs: dampening === undefined ? DEFAULT_DAMPENING_MS : parseIntervalMs(dampening),
      };
    });
  return new Map(sources.map((source) => [source.id, source]));
});

/**
 * Whether a resource's history on a node shows that it became active at `epochMs` or later. A probe that found the
 * resource running counts as a start.
 */
function hasStartedSince(history: Element, epochMs: number): boolean {
  return history.children.some((entry) => {
    const { attributes } = entry;
    const code = recordedResult(entry);
    const isActive = attributes["operation"] !== "stop" && (code === OCF.ok || code === OCF.promoted);
    const endEpochMs = Number(attributes["last-rc-change"]) * 1000 + Number(attributes["exec-time"] ?? 0);
    return isLastOperation(entry) && isActive && endEpochMs >= epochMs;
  });
}
