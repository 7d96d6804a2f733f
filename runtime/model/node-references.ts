// Finds what still names a node that was removed from the cluster, or an address that a node has given up.

import type { Element } from "../kernel/cib/element.ts";
import { idOf, subtree } from "./cib/elements.ts";
import { configSection, constraintsOf } from "./cib/sections.ts";
import { commandLine } from "./command-line.ts";
import { constraintText } from "./constraint-text.ts";
import { parametersOf, readOptions } from "./edits/options.ts";
import { resourcePlaces } from "./edits/plan.ts";
import { sameText } from "./values/text.ts";

export interface NodeReference {
  readonly kind: "constraint" | "resource" | "fence-device" | "fencing-level";
  readonly id: string;
  /** What it is, and how to change it. */
  readonly text: string;
}

export function referencesToNode(cib: Element, node: string): NodeReference[] {
  return [constraintsNaming, servicesNaming, devicesNaming, levelsNaming].flatMap((find) => find(cib, node));
}

/** `successors`: the new address for each old one. */
export function referencesToAddresses(cib: Element, successors: ReadonlyMap<string, string>): NodeReference[] {
  return [...resourcePlaces(cib)].flatMap(([id, place]) =>
    Object.entries(readOptions(parametersOf(place))).flatMap(([name, value]): NodeReference[] => {
      const updated = withSuccessors(value, successors);
      if (updated === value) return [];

      const kind = place.isFenceDevice ? "fence-device" : "resource";
      return [
        { kind, id, text: `${name} of ${id}: ${commandLine(kind, "update", id, "--param", `${name}=${updated}`)}` },
      ];
    }),
  );
}

/** Replaces whole addresses only. A colon is part of an IPv6 address, but ends an IPv4 address. */
function withSuccessors(value: string, successors: ReadonlyMap<string, string>): string {
  const successorOf = (word: string) => successors.get(word.toLowerCase());
  return value.replace(
    /[\w.:]+/g,
    (word) => successorOf(word) ?? word.replace(/[^:]+/g, (part) => successorOf(part) ?? part),
  );
}

function constraintsNaming(cib: Element, node: string): NodeReference[] {
  const isNaming = ({ attributes }: Element): boolean =>
    sameText(attributes["attribute"] === "#uname" ? attributes["value"] : attributes["node"], node);

  return constraintsOf(cib)
    .filter((constraint) => subtree(constraint).some(isNaming))
    .map((constraint) => {
      const id = idOf(constraint);
      const text = `the constraint "${constraintText(constraint)}": ${commandLine("constraint", "remove", id)}`;
      return { kind: "constraint", id, text };
    });
}

/** Parameters with a value for each node: `n1=192.0.2.1 n2=192.0.2.2`. */
function servicesNaming(cib: Element, node: string): NodeReference[] {
  const services = [...resourcePlaces(cib)].filter(([, { isFenceDevice }]) => !isFenceDevice);

  return services.flatMap(([id, place]) =>
    Object.entries(readOptions(parametersOf(place))).flatMap(([name, value]): NodeReference[] => {
      const entries = value.split(/\s+/).filter(Boolean);
      const others = entries.filter((entry) => !entry.startsWith(`${node}=`));
      if (others.length === entries.length) return [];

      const command = commandLine("resource", "update", id, "--param", `${name}=${others.join(" ")}`);
      return [{ kind: "resource", id, text: `${name} of ${id}: ${command}` }];
    }),
  );
}

function devicesNaming(cib: Element, node: string): NodeReference[] {
  const devices = [...resourcePlaces(cib)].filter(([, { isFenceDevice }]) => isFenceDevice);

  return devices.flatMap(([id, place]) =>
    Object.entries(readOptions(parametersOf(place))).flatMap(([name, value]): NodeReference[] => {
      const separators = name === "pcmk_host_list" ? /[\s,;]+/ : /[\s;]+/;
      const entries = /^pcmk_host_(list|map)$/.test(name) ? value.split(separators).filter(Boolean) : [];
      const others = entries.filter((entry) => !sameText(entry.split(/[:=]/)[0], node));
      if (others.length === entries.length) return [];

      // Without a list, the device could be used for any node.
      const rest = `${name}=${others.join(name === "pcmk_host_list" ? " " : ";")}`;
      const words = others.length === 0 ? ["delete", id] : ["update", id, "--param", rest];
      return [{ kind: "fence-device", id, text: `${name} of ${id}: ${commandLine("fence-device", ...words)}` }];
    }),
  );
}

function levelsNaming(cib: Element, node: string): NodeReference[] {
  return (configSection(cib, "fencing-topology")?.children ?? [])
    .filter(({ attributes }) => sameText(attributes["target"], node))
    .map(({ attributes: { id = "", index = "" } }) => {
      const text = `the fencing level ${index}: ${commandLine("fence", "level", "remove", node, index)}`;
      return { kind: "fencing-level", id, text };
    });
}
