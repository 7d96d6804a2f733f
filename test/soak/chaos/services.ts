// The services of the chaos campaign, and the check that each runs only once. A service is a process that holds a
// kernel lock in a shared directory for as long as it exists, frozen or not. A second instance fails to get the lock
// and records that. This detects an overlap of any length without comparing clocks.

import { chmodSync, existsSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { allPids, procText } from "../../../runtime/os/processes/proc.ts";
import type { ClusterNode } from "../../lab/cluster.ts";
import type { Container } from "../../lab/machines/container.ts";

/** Services that run once in the cluster; the last two are a group. */
export const SERVICES = ["web", "mail", "files", "db", "shop"] as const;
/** Runs once on every machine. */
export const EVERYWHERE = "agent";
/** The service that has a client (journal.ts). */
export const JOURNAL = "journal";
/** Ignores SIGTERM, so its stop lasts until it is killed. */
const STUBBORN = "files";

/** A lock is released when its holder exits, before the parent is notified. */
const SERVICE = `#!/bin/sh
folder=$1 name=$2 here=$(uname -n)
[ "$name" = ${EVERYWHERE} ] && lock=$name-$here || lock=$name
[ "$name" = ${STUBBORN} ] && trap '' TERM
exec 9>>"$folder/$lock.lock"
if flock -n 9; then word=starts; else word=TWICE; fi
echo "$(date +%s%3N) $word $name $here" >>"$folder/log"
exec "$folder/$name" infinity
`;

/** A running service instance. */
export interface Running {
  readonly name: string;
  readonly machine: string;
  readonly pid: number;
}

/** The directories and files in which the services record their activity. */
export class Services {
  readonly program: string;
  readonly folder: string;
  readonly #machines: readonly Container[];
  #read = 0;

  constructor(directory: string, machines: readonly Container[]) {
    this.folder = directory;
    this.#machines = machines;
    this.program = join(directory, "service");
    mkdirSync(directory);
    writeFileSync(this.program, SERVICE);
    chmodSync(this.program, 0o755);
    // With a distinct name, a process can be found in /proc by reading only one file.
    for (const name of [...SERVICES, EVERYWHERE]) symlinkSync("/usr/bin/sleep", join(directory, name));
    symlinkSync(join(import.meta.dirname, "journal.pl"), join(directory, JOURNAL));
  }

  /** The services' records since the last call. */
  news(): { readonly epochMs: number; readonly twice: boolean; readonly text: string }[] {
    const path = join(this.folder, "log");
    const text = existsSync(path) ? readFileSync(path, "utf8") : "";
    const lines = text.slice(this.#read, text.lastIndexOf("\n") + 1).split("\n");
    this.#read = text.lastIndexOf("\n") + 1;
    return lines.filter(Boolean).map((line) => {
      const [at = "", word = "", name = "", here = ""] = line.split(" ");
      const twice = word === "TWICE";
      const how = twice ? " while its process elsewhere still lives" : "";
      return { epochMs: Number(at), twice, text: `${name} starts on ${here}${how}` };
    });
  }

  /** The running instances. The scan is not atomic, so during a move a service may appear twice or not at all. */
  running(): Running[] {
    const names: ReadonlySet<string> = new Set([...SERVICES, EVERYWHERE, JOURNAL]);
    return allPids().flatMap((pid) => {
      const name = procText(`${pid}/comm`)?.trim() ?? "";
      const machine = names.has(name) && this.#machines.find((candidate) => candidate.pids([pid]).length > 0);
      return machine ? [{ name, machine: machine.node.name, pid }] : [];
    });
  }

  /** Describes missing or surplus instances; undefined if all services run as configured. */
  wrong(): string | undefined {
    const running = this.running();
    for (const name of SERVICES) {
      const on = running.filter((one) => one.name === name).map(({ machine }) => machine);
      if (on.length !== 1) return on.length === 0 ? `${name} runs nowhere` : `${name} runs on ${on.join(" and ")}`;
    }
    const without = this.#machines
      .map(({ node }) => node)
      .find(({ name }) => {
        return running.filter((one) => one.name === EVERYWHERE && one.machine === name).length !== 1;
      });
    return without === undefined ? undefined : `${EVERYWHERE} does not run once on ${without.name}`;
  }
}

const pair = (owner: string, name: string, value: string): string =>
  `<nvpair id="${owner}-${name}" name="${name}" value="${value}"/>`;

/** The plugins or agents that a cluster manager uses for the services. */
export interface Agents {
  readonly provider: string;
  readonly device: string;
}

const OURS: Agents = { provider: "systole", device: "systole:machine-power" };

export interface ConfigurationOptions {
  readonly agents?: Agents;
  /** Adds the journal, which prefers these nodes. */
  readonly journalOn?: readonly ClusterNode[];
  /** The elements of the remote nodes' connections. */
  readonly connections?: string;
}

/** The cluster's configuration: a fence device, the services, and failures that expire automatically. */
export function configuration(
  nodes: readonly ClusterNode[],
  services: Services,
  switchFolder: string,
  { agents: { provider, device } = OURS, journalOn, connections = "" }: ConfigurationOptions = {},
): string {
  const service = (name: string): string =>
    `<primitive id="${name}" class="ocf" provider="${provider}" type="process"><instance_attributes id="${name}-p">${pair(name, "program", services.program)}${pair(name, "arguments", `${services.folder} ${name}`)}</instance_attributes><operations><op id="${name}-monitor" name="monitor" interval="2s" timeout="20s"/></operations></primitive>`;
  const options = { "stonith-enabled": "true", "no-quorum-policy": "stop", "start-failure-is-fatal": "false" };
  const recheck = pair("options", "cluster-recheck-interval", "10s");
  const set = Object.entries(options).map(([name, value]) => pair("options", name, value));
  const [web, mail, files, db, shop] = SERVICES;
  const preferences = (journalOn ?? []).map(
    ({ name }) => `<rsc_location id="${JOURNAL}-on-${name}" rsc="${JOURNAL}" node="${name}" score="50"/>`,
  );
  return `<configuration><crm_config><cluster_property_set id="options">${set.join("")}${recheck}</cluster_property_set></crm_config>
<nodes>${nodes.map(({ id, name }) => `<node id="${id}" uname="${name}"/>`).join("")}</nodes>
<resources>
<primitive id="power" class="stonith" type="${device}"><instance_attributes id="power-p">${pair("power", "folder", switchFolder)}</instance_attributes></primitive>
${[web, mail, files].map(service).join("\n")}
<group id="store">${[db, shop].map(service).join("")}</group>
<clone id="agents">${service(EVERYWHERE)}</clone>
${journalOn === undefined ? "" : service(JOURNAL)}${connections}
</resources><constraints>${preferences.join("")}</constraints>
<rsc_defaults><meta_attributes id="defaults">${pair("defaults", "failure-timeout", "15s")}</meta_attributes></rsc_defaults></configuration>`;
}
