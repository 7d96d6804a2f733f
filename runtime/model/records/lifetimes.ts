// The lifetimes of standby and maintenance: the times at which these modes end by themselves. Each lifetime is an
// nvpair beside the flag that it ends, and exists only as long as that flag is set. The coordinator clears the flag
// (api/observers/lifetimes.ts).

import { applyEdits } from "../../kernel/cib/edits.ts";
import { childrenNamed, type Element } from "../../kernel/cib/element.ts";
import { stepOf } from "../../kernel/cib/version.ts";
import type { CibEdit, CibPath } from "../../kernel/messages.ts";
import { given, memoize } from "../../kernel/objects.ts";
import { literalValue } from "../cib/attribute-sets.ts";
import { CRM_CONFIG, configSection, NODES } from "../cib/sections.ts";
import { parseInstant } from "../values/iso8601.ts";
import { isTrue } from "../values/text.ts";

export type Mode = "standby" | "maintenance";
const MODES: readonly Mode[] = ["standby", "maintenance"];

/** A mode of a node, or the maintenance of the whole cluster. */
export interface Setting {
  readonly mode: Mode;
  readonly node?: string;
}

export interface Lifetime extends Setting {
  /** In ISO 8601. */
  readonly until: string;
  readonly endEpochMs: number;
  /** Why a maintenance has stayed on after its end. Only an operator ends it then. */
  readonly objection?: string;
  readonly path: CibPath;
  readonly isFlagSet: boolean;
}

/** The property or node attribute that sets the mode. */
export function flagName({ mode, node }: Setting): string {
  return node === undefined ? "maintenance-mode" : mode;
}

/** The name of the nvpair. Its value is the end, which an objection may follow after a space. */
export function lifetimeName(mode: Mode): string {
  return `systole-${mode}-until`;
}

export function isLifetimeName(name: string): boolean {
  return MODES.some((mode) => lifetimeName(mode) === name);
}

function lifetimesOf(owner: Element, kind: string, above: CibPath, setting: Setting): Lifetime[] {
  return childrenNamed(owner, kind).flatMap((set) =>
    set.children.flatMap((pair) => {
      if (pair.attributes["name"] !== lifetimeName(setting.mode)) return [];

      const [, until = "", objection] = /^(\S+)(?: (.*))?$/s.exec(pair.attributes["value"] ?? "") ?? [];
      const endEpochSeconds = parseInstant(until);
      if (endEpochSeconds === undefined) return [];

      const path = [...above, stepOf(set), stepOf(pair)];
      const isFlagSet = isTrue(literalValue(owner, kind, flagName(setting)));
      return { ...setting, until, endEpochMs: endEpochSeconds * 1000, ...given({ objection }), path, isFlagSet };
    }),
  );
}

const ofCluster = memoize((properties: Element) =>
  lifetimesOf(properties, "cluster_property_set", CRM_CONFIG, { mode: "maintenance" }),
);

const ofNodes = memoize((nodes: Element) =>
  childrenNamed(nodes, "node").flatMap((entry) => {
    const node = entry.attributes["uname"] ?? entry.attributes["id"] ?? "";
    return MODES.flatMap((mode) =>
      lifetimesOf(entry, "instance_attributes", [...NODES, stepOf(entry)], { mode, node }),
    );
  }),
);

export function lifetimesIn(cib: Element): Lifetime[] {
  const [properties, nodes] = [configSection(cib, "crm_config"), configSection(cib, "nodes")];
  return [...(properties ? ofCluster(properties) : []), ...(nodes ? ofNodes(nodes) : [])];
}

export function lifetimeOf(cib: Element, { mode, node }: Setting): Lifetime | undefined {
  return lifetimesIn(cib).find((lifetime) => lifetime.mode === mode && lifetime.node === node);
}

/**
 * Deletes each lifetime whose flag is cleared, by whatever means. Otherwise it would end the next standby or
 * maintenance.
 */
export function withoutEndedLifetimes(cib: Element): Element {
  const ended = lifetimesIn(cib).filter(({ isFlagSet }) => !isFlagSet);
  if (ended.length === 0) return cib;

  const edited = applyEdits(
    cib,
    ended.map(({ path }) => ({ edit: "delete", path })),
  );
  return edited.ok ? edited.cib : cib;
}

export function objectionEdit({ path, until }: Lifetime, objection: string): CibEdit {
  return { edit: "set", path, attributes: { value: `${until} ${objection}` } };
}

/** "the standby of n2" */
export function describeSetting({ mode, node }: Setting): string {
  return `the ${mode} of ${node ?? "the cluster"}`;
}
