// Measures what a node uses, from outside: through /proc, its directories and its control socket.

import { lstatSync, readdirSync, readFileSync } from "node:fs";
import { join, relative } from "node:path";
import { connectApi } from "../../../runtime/client/connection.ts";
import { systemCode } from "../../../runtime/os/errors.ts";
import { childrenOf, descriptorsOf, procText, threadsOf } from "../../../runtime/os/processes/proc.ts";
import { unlessEnded } from "../../bench/processes.ts";
import type { ClusterNode } from "../../lab/cluster.ts";
import { WAIT_MS } from "../../lab/command.ts";
import { diskOf } from "../chaos/rig.ts";
import type { Usage } from "./verdict.ts";

const KIB = 1024;
/** All nodes of the lab share it. */
export const RUN_DIRECTORY = "/run/systole-nodes";

/** The command of a sandbox: with bubblewrap, and without. */
export const SANDBOX = /^(guest|deno)$/;
const HELPER = new RegExp(`${SANDBOX.source}|^esbuild$|^systole-`);

/** The parts of the state directory that have a bound of their own. */
const PARTS = [
  ["store KiB", /^cib\//],
  ["events KiB", /^events\./],
  ["availability KiB", /^availability\./],
  ["output KiB", /^plugins\/output\//],
] as const;

/** Sandboxes too, which have PID namespaces of their own. A node adopts the orphans of its agents. */
export function descendantsOf(pid: number): number[] {
  const children = threadsOf(pid).flatMap((thread) => childrenOf(pid, thread) ?? []);
  return children.flatMap((child) => [child, ...descendantsOf(child)]);
}

export function processUsage(daemonPid: number): Usage {
  const others = descendantsOf(daemonPid);
  const helpers = others.filter((pid) => HELPER.test(commandOf(pid)));
  // Idle sandboxes exit, so a sum would jump.
  const largest = (measure: (pid: number) => number): number => Math.max(0, ...helpers.map(measure));

  return {
    "memory MiB": memoryMib(daemonPid),
    descriptors: descriptors(daemonPid),
    threads: threads(daemonPid),
    "other processes": others.length,
    "helper memory MiB": largest(memoryMib),
    "helper descriptors": largest(descriptors),
    "helper threads": largest(threads),
  };
}

export function diskUsage(node: ClusterNode): Usage {
  const files = filesIn(join(diskOf(node), "state"));
  const output = files.filter(({ path }) => partOf(path) === "output KiB");
  const usage: Usage = {
    "output files": output.length,
    "other state files": files.length - output.length,
    "run files": registryFiles(node).length + readdirSync(node.directory).length,
  };

  for (const { path, bytes } of files) usage[partOf(path)] = (usage[partOf(path)] ?? 0) + bytes / KIB;
  return usage;
}

export async function cibUsage(member: ClusterNode): Promise<Usage> {
  const client = await connectApi(member.socketPath, { timeoutMs: WAIT_MS });
  const { element } = await client.call("cib-query", {}, { timeoutMs: WAIT_MS }).finally(() => client.close());
  return { "CIB KiB": JSON.stringify(element).length / KIB };
}

export function commandOf(pid: number): string {
  return procText(`${pid}/comm`)?.trim() ?? "";
}

/** Only those of the machine's current boot: the lab's reboots do not empty the shared directory, as real ones do. */
function registryFiles(node: ClusterNode): string[] {
  const bootId = readFileSync(join(node.directory, "boot-id"), "utf8").trim();
  // The file of an operation vanishes at its end.
  const textOf = (name: string) => unlessEnded(() => readFileSync(join(RUN_DIRECTORY, name), "utf8"));
  return readdirSync(RUN_DIRECTORY).filter((name) => textOf(name)?.includes(bootId));
}

function partOf(path: string): keyof Usage {
  return PARTS.find(([, pattern]) => pattern.test(path))?.[0] ?? "other state KiB";
}

/** Directories count too. A file may vanish at any time. */
function filesIn(root: string, directory = root): { readonly path: string; readonly bytes: number }[] {
  return entriesOf(directory).flatMap((name) => {
    const path = join(directory, name);
    const facts = lstatSync(path, { throwIfNoEntry: false });
    if (facts === undefined) return [];

    const file = { path: relative(root, path), bytes: facts.size };
    return facts.isDirectory() ? [{ ...file, bytes: 0 }, ...filesIn(root, path)] : [file];
  });
}

function entriesOf(directory: string): string[] {
  try {
    return readdirSync(directory);
  } catch (error) {
    if (systemCode(error) === "ENOENT") return [];
    throw error;
  }
}

function statusField(pid: number, name: string): number {
  return Number(new RegExp(`^${name}:\\s*(\\d+)`, "m").exec(procText(`${pid}/status`) ?? "")?.[1] ?? 0);
}

function memoryMib(pid: number): number {
  return statusField(pid, "VmRSS") / KIB;
}

function threads(pid: number): number {
  return statusField(pid, "Threads");
}

function descriptors(pid: number): number {
  return descriptorsOf(pid).length;
}
