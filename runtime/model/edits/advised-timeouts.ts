// Agent-advised timeouts, which yield to the operator's default timeout.
//
// In a CIB, the timeout of an <op> overrides op_defaults, for every release and for Pacemaker. So an advised timeout is
// written only while no default applies. The operation's id records the advice (`web-stop-advised-90s`), so commands
// that change the defaults can recognise and restore it.

import { childNamed, childrenNamed, type Element, withAttributes } from "../../kernel/cib/element.ts";
import type { CibEdit } from "../../kernel/messages.ts";
import { makeResolver, type Resolver, valuesOf } from "../cib/attribute-sets.ts";
import { momentAt } from "../cib/moment.ts";
import { writtenOperations } from "../cib/resources.ts";
import { filterChildren } from "../cib/sections.ts";
import { parseIntervalMs, parseMilliseconds } from "../values/duration.ts";
import { abridged } from "../values/wording.ts";
import { resourcePlaces, stepTo } from "./plan.ts";

type Attributes = Readonly<Record<string, string>>;

/** The end of an id that records advice. A numeric suffix follows if the id was taken. */
const ADVICE = /-advised-([\w.]+)(?:-\d+)?$/;

/** The id of an operation with that advised timeout; without one, an id that records no advice. */
export function advisedId(id: string, timeout: string | undefined): string {
  const plain = id.replace(ADVICE, "");
  if (timeout === undefined) return plain;
  return `${plain}-advised-${/^[\w.]+$/.test(timeout) ? timeout : `${parseIntervalMs(timeout)}ms`}`;
}

/** The advised timeout of an operation, unless it has been overridden. */
export function adviceOf({ attributes: { id = "", timeout } }: Element): string | undefined {
  const advice = ADVICE.exec(id)?.[1];
  if (advice === undefined || parseIntervalMs(advice) === 0) return undefined;
  return timeout === undefined || parseIntervalMs(timeout) === parseIntervalMs(advice) ? advice : undefined;
}

/** The default timeout for an operation of an agent (`class`, `provider`, `type`). */
export type DefaultTimeout = (agent: Attributes, operation: Element) => string | undefined;

/**
 * Reads op_defaults. A default that depends on the date does not count: at other times the operation would have no
 * timeout of its own, and get the built-in 20 seconds.
 */
export function defaultTimeouts(configuration: Element | undefined): DefaultTimeout {
  const section = childNamed(configuration, "op_defaults");
  if (configuration === undefined || section === undefined) return () => undefined;
  const resolve = makeResolver(configuration);
  const timeless = filterChildren(section, (set) => !dependsOnDate(set, resolve));
  return ({ class: resourceClass, provider, type }, { attributes: { name = "", interval } }) => {
    const subject = { resourceClass, provider, type, operation: { name, intervalMs: parseIntervalMs(interval) } };
    const timeout = valuesOf(timeless, "meta_attributes", { ...momentAt(0), resolve, ...subject }).get("timeout");
    return (parseMilliseconds(timeout ?? "") ?? 0) > 0 ? timeout : undefined;
  };
}

function dependsOnDate(written: Element, resolve: Resolver, seen = new Set<Element>()): boolean {
  const part = resolve(written);
  if (part === undefined || seen.has(part)) return false;
  seen.add(part);
  return part.name === "date_expression" || part.children.some((child) => dependsOnDate(child, resolve, seen));
}

/** The operation with its advised timeout, or without one where a default applies. */
export function underDefaults(operation: Element, agent: Attributes, defaults: DefaultTimeout): Element {
  const advice = adviceOf(operation);
  if (advice === undefined) return operation;
  const timeout = defaults(agent, operation) === undefined ? (operation.attributes["timeout"] ?? advice) : undefined;
  return timeout === operation.attributes["timeout"] ? operation : withAttributes(operation, { timeout });
}

const MAX_NAMED = 5;

/** Warns if the default timeout is shorter than an agent advises. */
export function shortDefaultCautions(
  primitives: readonly Element[],
  defaults: DefaultTimeout,
  remedy = 'systole resource update ID --op "stop timeout=DURATION"',
): string[] {
  const short = primitives.flatMap((primitive) =>
    writtenOperations(primitive).flatMap((operation) => {
      const advice = adviceOf(operation);
      const timeout = defaults(primitive.attributes, operation);
      if (timeout === undefined || parseIntervalMs(timeout) >= parseIntervalMs(advice)) return [];
      return [`${operation.attributes["name"]} of "${primitive.attributes["id"]}" (${advice})`];
    }),
  );
  const named = [...new Set(short)];
  if (named.length === 0) return [];
  return [
    `Warning: the default timeout is shorter than the agent advises for ${abridged(named, MAX_NAMED)}. A stop that times out gets its node fenced. To give an operation more time: ${remedy}`,
  ];
}

/** Updates all advised timeouts to match the CIB's op_defaults. */
export function followDefaultsEdits(cib: Element): { readonly edits: CibEdit[]; readonly cautions: string[] } {
  const defaults = defaultTimeouts(childNamed(cib, "configuration"));
  const places = [...resourcePlaces(cib).values()].filter(({ element }) => element.name === "primitive");
  const edits = places.flatMap(({ element: primitive, path }) =>
    childrenNamed(primitive, "operations").flatMap((section) =>
      childrenNamed(section, "op").flatMap((operation): CibEdit[] => {
        const next = underDefaults(operation, primitive.attributes, defaults);
        if (next === operation) return [];
        const attributes = { timeout: next.attributes["timeout"] ?? null };
        return [{ edit: "set", path: [...path, stepTo(section), stepTo(operation)], attributes }];
      }),
    ),
  );
  const primitives = places.map(({ element }) => element);
  return { edits, cautions: shortDefaultCautions(primitives, defaults) };
}
