// Converts between the stored CIB and the one that Pacemaker's tools see.
//
// Tools expect some properties that describe the cluster software. Storing them would add a change to the history at
// each upgrade. And front ends report the cluster's own records (model/records/safety-state.ts) as unknown options, so
// cibadmin leaves those out.

import { childNamed, type Element, element, sameKey, withAttributes, withChildren } from "../../kernel/cib/element.ts";
import { withToolFeatureSet } from "../../kernel/cib/version.ts";
import { configSection, filterChildren, mapChildren } from "../../model/cib/sections.ts";
import { safetyKindOf } from "../../model/records/safety-state.ts";
import { deviceName, pluginOfDevice, withStoredDeviceType } from "../agents/device-names.ts";
import { PACEMAKER_VERSION } from "../tool.ts";
import { findFirst } from "./tree.ts";

const OPTIONS = element("cluster_property_set", { id: "cib-bootstrap-options" });
const CLUSTER_NAME = "cluster-name";
/** The properties that describe the cluster software. They hide stored values, which an imported CIB may have. */
const SOFTWARE: Readonly<Record<string, string>> = {
  "dc-version": `${PACEMAKER_VERSION}-systole`,
  "cluster-infrastructure": "systole",
};

const nameOf = (pair: Element): string => (pair.name === "nvpair" ? (pair.attributes["name"] ?? "") : "");
const isSoftware = (pair: Element): boolean => Object.hasOwn(SOFTWARE, nameOf(pair));

export function updateSection(cib: Element, name: string, update: (section: Element) => Element): Element {
  return mapChildren(cib, (top) =>
    top.name === "configuration"
      ? mapChildren(top, (section) => (section.name === name ? update(section) : section))
      : top,
  );
}

function hasClusterName(cib: Element): boolean {
  const sets = configSection(cib, "crm_config")?.children ?? [];
  return sets.some(({ children }) => children.some((pair) => nameOf(pair) === CLUSTER_NAME));
}

/** Adds the properties and the feature set that Pacemaker's tools expect. */
export function withClusterProperties(stored: Element, clusterName: string): Element {
  const values = hasClusterName(stored) ? SOFTWARE : { ...SOFTWARE, [CLUSTER_NAME]: clusterName };
  const pairs = Object.entries(values).map(([name, value]) =>
    element("nvpair", { id: `${OPTIONS.attributes["id"]}-${name}`, name, value }),
  );
  return updateSection(withToolFeatureSet(stored), "crm_config", (section) => {
    const bare = withoutPairs(section, isSoftware);
    const sets = bare.children.some((set) => sameKey(set, OPTIONS)) ? bare.children : [OPTIONS, ...bare.children];
    return withChildren(
      bare,
      sets.map((set) => (sameKey(set, OPTIONS) ? withChildren(set, [...pairs, ...set.children]) : set)),
    );
  });
}

type PairTest = (pair: Element) => boolean;

const isClusterRecord: PairTest = (pair) => safetyKindOf("cluster", nameOf(pair)) !== undefined;
const isNodeRecord: PairTest = (pair) => safetyKindOf("node", nameOf(pair)) !== undefined;

/** Removes the matching pairs from the owner's sets, and the sets that held nothing else. */
function withoutPairs(owner: Element, isHidden: PairTest): Element {
  const shown = filterChildren(owner, ({ children }) => children.length === 0 || !children.every(isHidden));
  return mapChildren(shown, (set) => filterChildren(set, (pair) => !isHidden(pair)));
}

/** Hides the `systole-*` records that the cluster keeps among its properties and node attributes. */
export function withoutRecords(cib: Element): Element {
  const bare = updateSection(cib, "crm_config", (section) => withoutPairs(section, isClusterRecord));
  return updateSection(bare, "nodes", (nodes) => mapChildren(nodes, (node) => withoutPairs(node, isNodeRecord)));
}

/**
 * Spells the types of Systole's fence devices as pcs and crmsh accept them (agents/device-names.ts). It also changes
 * the operation history, or a simulation would restart the devices.
 */
export function withFrontEndDeviceTypes(root: Element): Element {
  const { class: kind, type = "" } = root.attributes;
  const plugin = kind === "stonith" ? pluginOfDevice(type) : undefined;
  if (plugin !== undefined) return withAttributes(root, { type: deviceName(plugin) });
  return kind === undefined ? mapChildren(root, withFrontEndDeviceTypes) : root;
}

/**
 * Converts an edited CIB back to the stored form: restores what was hidden from `stored`, and removes what was added
 * only for display. Unchanged elements keep their positions.
 */
export function toStored(wanted: Element, stored: Element, clusterName: string): Element {
  // The cluster's name is normally only shown. It is stored once a rule refers to it, because rules read the stored
  // CIB.
  const isNameUsed = findFirst(wanted, [], ({ attributes }) =>
    /^#(cluster|site)-name$/.test(attributes["attribute"] ?? ""),
  );
  const isNameAdded = !hasClusterName(stored) && isNameUsed === undefined;
  const isHidden: PairTest = (pair) => isSoftware(pair) || isClusterRecord(pair);
  const isShownOnly: PairTest = (pair) =>
    isHidden(pair) || (isNameAdded && nameOf(pair) === CLUSTER_NAME && pair.attributes["value"] === clusterName);

  const withProperties = updateSection(
    updateSection(wanted, "resources", withStoredDeviceType),
    "crm_config",
    (section) => {
      const present = configSection(stored, "crm_config");
      const bare = withoutPairs(section, isShownOnly);
      const wasEmpty = (set: Element): boolean =>
        sameKey(set, OPTIONS) && set.children.length === 0 && section.children.some((shown) => sameKey(shown, set));
      const restored = withPairsOf(bare, present, isHidden);
      return withChildren(restored, reinserted(restored.children, present?.children ?? [], wasEmpty));
    },
  );

  return updateSection(withProperties, "nodes", (nodes) =>
    mapChildren(nodes, (node) => {
      const present = childNamed(configSection(stored, "nodes"), node.name, node.attributes["id"] ?? "");
      return withPairsOf(withoutPairs(node, isNodeRecord), present, isNodeRecord);
    }),
  );
}

/** Adds the hidden pairs of `present` to the sets of `owner`. */
function withPairsOf(owner: Element, present: Element | undefined, isHidden: PairTest): Element {
  const presentSets = present?.children ?? [];
  const hidden = presentSets.map((set) => filterChildren(set, isHidden));
  const sets = reinserted(owner.children, hidden, ({ children }) => children.length > 0).map((set) => {
    const pairs = presentSets.find((candidate) => sameKey(candidate, set))?.children ?? [];
    return withChildren(set, reinserted(set.children, pairs, isHidden));
  });
  return withChildren(owner, sets);
}

/** Inserts the chosen elements of `original` that `children` lacks, each after the nearest of its predecessors. */
function reinserted(
  children: readonly Element[],
  original: readonly Element[],
  isChosen: (one: Element) => boolean,
): Element[] {
  const result = [...children];
  let next = 0;
  for (const candidate of original) {
    const at = result.findIndex((child) => sameKey(child, candidate));
    if (at >= 0) next = at + 1;
    else if (isChosen(candidate)) result.splice(next++, 0, candidate);
  }
  return result;
}
