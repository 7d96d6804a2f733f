// Sets up Systole on the campaign's machines: configuration files, the fence device's bundle, the cluster configuration, and the membership check.

import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { performance } from "node:perf_hooks";
import { setTimeout as wait } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { change } from "../../../runtime/cli/demo/operator.ts";
import { ClusterWatch, type NodeReport } from "../../../runtime/cli/demo/watch.ts";
import { connectApi } from "../../../runtime/client/connection.ts";
import { parseXml } from "../../../runtime/compat/xml.ts";
import { createKeyFile } from "../../../runtime/node/config/key.ts";
import { LINKS } from "../../lab/network.ts";
import type { Machine } from "./machine.ts";

const PORT = 7405;
const POLL_MS = 100;

/** Writes what the nodes need before they can start. */
export function prepareNodes(directory: string, program: string, machines: readonly Machine[]): void {
  const keyFile = join(directory, "cluster.key");
  createKeyFile(keyFile);
  const device = fileURLToPath(new URL("./machine-power.ts", import.meta.url));
  const plugin = join(directory, "machine-power.mjs");
  execFileSync(process.execPath, [program, "plugin", "bundle", device, plugin]);
  const nodes = machines.map(({ id, name }) => {
    return { id, name, links: LINKS.map((network) => ({ address: `${network}${id}`, port: PORT })) };
  });
  for (const { name, configPath, disk, socketPath } of machines) {
    const own = { node: name, stateDirectory: join(disk, "state"), socket: socketPath };
    writeFileSync(configPath, JSON.stringify({ cluster: "chaos", nodes, keyFile, plugins: [plugin], ...own }));
  }
}

/** Replaces the cluster's configuration through the first node. */
export async function configure(machines: readonly Machine[], configuration: string): Promise<void> {
  const client = await connectApi(machines[0]?.socketPath ?? "");
  await change(client, [{ edit: "replace-configuration", element: parseXml(configuration) }], "chaos");
  client.close();
}

/** Waits until no obstacle remains. Returns the remaining one on timeout, or when `over` ends the wait. */
export async function waitWhile(
  machines: readonly Machine[],
  why: (reports: readonly NodeReport[]) => string | undefined,
  timeoutMs: number,
  over: () => boolean = () => false,
): Promise<string | undefined> {
  const nodes = machines.map(({ id, name, folder: directory, configPath, socketPath, logPath }) => {
    return { id, name, directory, configPath, socketPath, logPath };
  });
  const watch = new ClusterWatch(nodes);
  const endMs = performance.now() + timeoutMs;
  let last = why(watch.reports());
  while (last !== undefined && !over() && performance.now() < endMs) {
    await wait(POLL_MS);
    last = why(watch.reports());
  }
  watch.close();
  return last;
}

/** Why the nodes are not all in one established primary view; undefined if they are. */
export function whyNotTogether(reports: readonly NodeReport[], count: number): string | undefined {
  if (reports.length < count) return `only ${reports.map(({ node }) => node.name).join(", ") || "no node"} answers`;
  for (const { node, report } of reports) {
    const { standing } = report;
    const members = standing?.view.members.length ?? 0;
    if (members < count) return `${node.name} is in a view of ${members}`;
    if (standing?.established !== true || !standing.primary) return `${node.name} says: ${standing?.reason}`;
  }
  return undefined;
}
