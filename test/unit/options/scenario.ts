// The shape of the scenarios that show the effect of each option, and what they share.

import { standbyEdits } from "../../../runtime/model/edits/cluster.ts";
import { type Parts, pairs, prefers, type Values } from "./configuration.ts";
import { Running } from "./running.ts";

export interface Scenario {
  /** Runs a cluster with these options, and tells what has happened. */
  readonly run: (options: Values) => string | Promise<string>;
  /** The outcome without the option. */
  readonly unset: string;
  /** The outcomes by value. An enumeration lists all its values. */
  readonly values: Values;
  /** For an option without a documented default: the values that are the same as none. */
  readonly implied?: readonly string[];
}

export type Scenarios = Readonly<Record<string, Scenario>>;

/** web prefers n1, and then n2. */
export const ON_N1 = prefers("web", "n1") + prefers("web", "n2", "50");

export function onN1(parts: Parts, count?: number): Running {
  return Running.settled({ constraints: ON_N1, ...parts }, count);
}

export function list(nodes: readonly string[]): string {
  return nodes.join(" ") || "none";
}

export function hosts(cluster: Running, resource = "web"): string {
  return list(cluster.where(resource));
}

/** The calls of agents and power switches that `act` leads to. */
export function calls(cluster: Running, act: (cluster: Running) => unknown): string {
  const before = cluster.actions.length;
  act(cluster);
  const later = cluster.actions.slice(before).filter(({ action }) => action !== "power-on");
  return later.map(({ action, node }) => `${action} ${node}`).join(", ") || "none";
}

export function standby(cluster: Running, node = "n1"): Running {
  return cluster.change((cib) => standbyEdits(cib, node));
}

/** The section for n1, n2 and so on, each with its attributes or capacities. */
export function nodesWith(set: "instance_attributes" | "utilization", ...values: readonly Values[]): string {
  const nodes = values.map(
    (own, at) => `<node id="${at + 1}" uname="n${at + 1}">${pairs(set, `of-${at}`, own)}</node>`,
  );
  return `<nodes>${nodes.join("")}</nodes>`;
}

/** n1 is the best primary of web, and n3 the worst. */
export const SCORED = nodesWith("instance_attributes", ...["30", "20", "10"].map((score) => ({ "master-web": score })));
