// Runs the recipe of a manual page unchanged, on a cluster with fencing. A recipe is the `sh` blocks below these comments, in the page's order:
//
//   <!-- not run: recipe, on every node -->
//   <!-- not run: recipe, on one node -->
//
// Each node has a network and a mount namespace of its own. Its `eth0` is 192.0.2.N/24 and 2001:db8::N/64, on a switch that leads only to the other
// nodes and to a client. What it writes below /etc, /var, /srv, /mnt and /run stays private. `apt-get` and `systemctl` do nothing there: the packages
// are installed already, and no systemd runs.

import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { readPage } from "../docs/pages.ts";
import {
  allowed,
  Cluster,
  type ClusterNode,
  type ClusterOptions,
  type CommandResult,
  configuration,
  PROGRAM,
  WAIT_MS,
} from "../lab/cluster.ts";
import { networksMissing } from "../lab/network.ts";
import type { Scope } from "../scope.ts";

const RECIPE_NOTE = /^recipe, on (every|one) node$/;

/** `$1`: an empty directory for the private layers. The list of nodes stays shared: fencing needs it to find a service whose node has ended. */
const PRIVATE_DIRECTORIES = `mount -t tmpfs layers "$1"
for name in etc var srv mnt; do
  mkdir "$1/$name" "$1/$name.work"
  mount -t overlay -o "lowerdir=/$name,upperdir=$1/$name,workdir=$1/$name.work" overlay "/$name"
done
mkdir -p -m 700 /run/systole-nodes "$1/nodes"
mount --bind /run/systole-nodes "$1/nodes"
mount -t tmpfs -o mode=755 run /run
mkdir /run/systole-nodes
mount --bind "$1/nodes" /run/systole-nodes`;

/** The reason why recipes cannot run here, or false. */
export function recipesMissing(): string | false {
  const mayMount = () => allowed("unshare", "--mount", "sh", "-ec", PRIVATE_DIRECTORIES, "sh", "/tmp");
  return networksMissing() ?? (mayMount() ? false : "missing: the right to mount overlay file systems (root)");
}

/** A running cluster with a fence device and no other resource. */
export interface RecipeCluster {
  readonly field: Cluster;
  /** Runs the recipe of a page, such as docs/agents/nginx.md. Every command must succeed. `adapt` may change each block. */
  follow(page: string, adapt?: (script: string) => string): Promise<void>;
  /** Runs a shell script as root on a node, or on the client (192.0.2.254). */
  attempt(where: ClusterNode | "client", script: string): Promise<CommandResult>;
  /** The same, but it must succeed. Resolves with its output. */
  sh(where: ClusterNode | "client", script: string): Promise<string>;
  /** Command prefix that runs a program on a node or on the client. */
  enter(where: ClusterNode | "client"): readonly string[];
  /** Cuts a node's power: its processes die, and its eth0 stops responding. */
  powerOff(node: ClusterNode): Promise<void>;
}

/** Starts the cluster, which is removed when the test ends. `install` runs before the nodes start, and returns their program. */
export async function recipeCluster(
  t: Scope,
  nodes = 3,
  config: ClusterOptions["config"] = {},
  install = (_field: Cluster) => PROGRAM,
): Promise<RecipeCluster> {
  const cluster = await recipeMachines(t, nodes, config);
  const { field } = cluster;
  const nodeProgram = install(field);
  for (const node of field.nodes) field.start(node, {}, nodeProgram);
  await field.together(...field.nodes);
  await field.give(field.node("n1"), configuration(field, { resources: "" }));
  return cluster;
}

/** The machines and their network, without a running node. */
export async function recipeMachines(
  t: Scope,
  nodes = 3,
  config: ClusterOptions["config"] = {},
): Promise<RecipeCluster> {
  const entries = new Map<ClusterNode | "client", readonly string[]>();
  const enter: RecipeCluster["enter"] = (where) => entries.get(where) ?? [];
  const machines = (node: ClusterNode, command: readonly string[]) => [...enter(node), ...command];
  const cluster = await Cluster.create(t, { nodes, networks: true, machines, config });
  entries.set("client", ["ip", "netns", "exec", addServiceNetwork(cluster)]);
  for (const node of cluster.nodes) entries.set(node, await startMachine(t, cluster, node));
  const path = `${writePrograms(cluster)}:${process.env["PATH"]}`;

  const attempt: RecipeCluster["attempt"] = async (where, script) => {
    const [program = "", ...words] = enter(where);
    const socket = where === "client" ? {} : { SYSTOLE_SOCKET: where.socketPath };
    const child = spawn(program, [...words, "bash", "-euo", "pipefail", "-c", script], {
      stdio: ["ignore", "pipe", "pipe"],
      env: { PATH: path, HOME: cluster.directory, NO_COLOR: "1", ...socket },
      timeout: WAIT_MS,
    });
    const [out, err] = await Promise.all([text(child.stdout), text(child.stderr), once(child, "close")]);
    return { code: child.exitCode, out, err };
  };
  const sh: RecipeCluster["sh"] = async (where, script) => {
    const { code, out, err } = await attempt(where, script);
    assert.equal(code, 0, `${script}\n${out}${err}`);
    return out.trim();
  };
  const follow = async (page: string, adapt = (script: string) => script): Promise<void> => {
    const blocks = readPage(page).blocks.filter(({ note }) => RECIPE_NOTE.test(note?.value ?? ""));
    assert.ok(blocks.length > 0, `${page} has no recipe`);
    for (const block of blocks) {
      const where = block.note?.value.includes("every") ? cluster.nodes : cluster.nodes.slice(0, 1);
      for (const node of where) await sh(node, adapt(block.text));
    }
  };
  const powerOff = async (node: ClusterNode): Promise<void> => {
    await sh("client", `ip link set lan${node.id} down`);
    await cluster.powerOff(node);
  };
  return { field: cluster, follow, attempt, sh, enter, powerOff };
}

/** Gives each node its eth0. Returns the namespace of the switch, which is also the client. */
function addServiceNetwork(cluster: Cluster): string {
  const namespaceOf = (id: number): string => cluster.networks?.enter(id).at(-1) ?? "";
  const hub = namespaceOf(1).replace(/-n1$/, "-hub");
  const ip = (namespace: string, ...lines: readonly string[]) =>
    execFileSync("ip", ["-n", namespace, "-batch", "-"], { input: lines.join("\n") });
  const configure = (device: string, host: number) => [
    `address add 192.0.2.${host}/24 dev ${device}`,
    `address add 2001:db8::${host}/64 dev ${device} nodad`,
    `link set ${device} up`,
  ];
  ip(hub, "link add name lan address 02:00:00:00:00:fe type bridge", ...configure("lan", 254));
  for (const { id } of cluster.nodes) {
    ip(hub, `link add lan${id} type veth peer name eth0 netns ${namespaceOf(id)}`, `link set lan${id} master lan up`);
    ip(namespaceOf(id), ...configure("eth0", id));
  }
  return hub;
}

/** Starts a process that holds the node's namespaces until the test ends. Returns the command prefix that enters them. */
async function startMachine(t: Scope, cluster: Cluster, node: ClusterNode): Promise<readonly string[]> {
  const layers = join(node.directory, "layers");
  mkdirSync(layers);
  const [program = "", ...enter] = cluster.networks?.enter(node.id) ?? [];
  const script = `${PRIVATE_DIRECTORIES}\necho ready\nexec cat`;
  const holder = spawn(program, [...enter, "unshare", "--mount", "sh", "-ec", script, "sh", layers], {
    stdio: ["pipe", "pipe", "inherit"],
  });
  t.after(() => holder.kill("SIGKILL"));
  await once(holder.stdout, "data", { signal: AbortSignal.timeout(WAIT_MS) });
  return ["nsenter", "--target", String(holder.pid), "--mount", "--net", "--wd=/", "--"];
}

function writePrograms(cluster: Cluster): string {
  const directory = join(cluster.directory, "bin");
  mkdirSync(directory);
  const programs = { systole: `exec "${process.execPath}" "${PROGRAM}" "$@"`, "apt-get": "", systemctl: "" };
  for (const [name, body] of Object.entries(programs))
    writeFileSync(join(directory, name), `#!/bin/sh\n${body}\n`, { mode: 0o755 });
  return directory;
}
