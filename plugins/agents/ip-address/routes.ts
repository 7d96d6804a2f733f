// Parses and writes the routes of an interface with `ip route`, and their source address (`src`).

import type { Run } from "systole/sdk";
import { canonicalAddress } from "./addresses.ts";
import { type Interface, type Present, tryRun } from "./interface.ts";

/** Flags that `ip route show` prints and `ip route replace` rejects. */
const SHOWN_ONLY = /^(linkdown|dead|offload|rt_offload|rt_offload_failed|trap|rt_trap)$/;

/** The tokens of a route; the first is its destination. */
export type Route = readonly string[];

function valueAfter(route: Route, name: string): string | undefined {
  const at = route.indexOf(name);
  return at < 0 ? undefined : route[at + 1];
}

export function sourceOf(route: Route): string | undefined {
  return valueAfter(route, "src");
}

export function comesFrom(route: Route, local: string): boolean {
  const source = sourceOf(route);
  return source !== undefined && canonicalAddress(source) === canonicalAddress(local);
}

/**
 * The IP version of a route. The destination `default` is ambiguous, but only IPv6 routes have a preference (`pref`).
 */
export function versionOf(route: Route): 4 | 6 {
  return route.includes("pref") || route[0]?.includes(":") ? 6 : 4;
}

/** Identifies a route, whatever its source. */
export function keyOf(route: Route): string {
  return [versionOf(route), route[0], valueAfter(route, "metric") ?? "", valueAfter(route, "tos") ?? ""].join(" ");
}

/** Whether it is the prefix route that the kernel adds with an address. */
export function isOfKernel(route: Route): boolean {
  return valueAfter(route, "proto") === "kernel";
}

function networkOf({ local, prefix }: Present): string {
  const masks = [0, 8, 16, 24].map((bit) => 256 - 2 ** (8 - Math.min(8, Math.max(0, prefix - bit))));
  return `${local
    .split(".")
    .map((byte, index) => Number(byte) & (masks[index] ?? 0))
    .join(".")}/${prefix}`;
}

/**
 * The source that the kernel gives an IPv4 prefix route: the network's first address. It removes the route only if that
 * source is unchanged.
 */
export function kernelSourceOf(route: Route, found: Interface): string | undefined {
  if (!isOfKernel(route)) return undefined;
  return found.addresses.find((one) => !one.secondary && !one.local.includes(":") && networkOf(one) === route[0])
    ?.local;
}

/** The routes whose source can be set: not link-local ones, nor those from router advertisements. */
export async function routesOf(run: Run, device: string, version: 4 | 6): Promise<readonly Route[]> {
  const { stdout } = await run("ip", [`-${version}`, "route", "show", "dev", device]);
  return stdout
    .split("\n")
    .map((line) => line.replace(/( expires \d+)sec/, "$1").split(/\s+/))
    .map((args) => args.filter((word) => word !== "" && !SHOWN_ONLY.test(word)))
    .filter((args) => args.length > 0 && !/^(fe80:|ff|multicast|unreachable)/.test(args[0] ?? ""))
    .filter((args) => valueAfter(args, "proto") !== "ra");
}

/** Adds or replaces the route, with this source or none. Resolves with the reason if that fails. */
export async function writeRoute(
  run: Run,
  device: string,
  route: Route,
  source: string | undefined,
): Promise<string | undefined> {
  const at = route.indexOf("src");
  const rest = at < 0 ? route : route.filter((_, index) => index !== at && index !== at + 1);
  const args = source === undefined ? rest : [...rest, "src", source];
  const result = await tryRun(run, "ip", [`-${versionOf(route)}`, "route", "replace", ...args, "dev", device]);
  return "problem" in result ? result.problem : undefined;
}
