// Health check of a node's machine: disk space, systemd limits, fstab, link MTU, host names, watchdog and priority.
// Each finding comes with a command.

import { existsSync, readFileSync } from "node:fs";
import { readdir } from "node:fs/promises";
import { networkInterfaces } from "node:os";
import { join } from "node:path";
import { DISCARDED_PREFIX } from "../../kernel/cib/discarded.ts";
import type { Element } from "../../kernel/cib/element.ts";
import { watchdogUse } from "../../model/watchdog.ts";
import { runTool } from "../../os/programs/run.ts";
import { grantedPriority } from "../../os/scheduling-priority.ts";
import { momentNow } from "../../os/time-zone.ts";
import type { MachineResult } from "../../protocol/peer/health-check.ts";
import type { ConfiguredNode, NodeConfig } from "../config/config.ts";
import { STORE_DIRECTORY } from "../store/store.ts";
import { freeMiB, LOW_SPACE_MIB } from "./disk-space.ts";
import { ownUnit, unitFindings, usesCorosync } from "./own-unit.ts";

/** The largest datagram that a node sends, which must arrive unfragmented. */
const DATAGRAM_BYTES = 1_232;
/** IPv6 and UDP. */
const HEADER_BYTES = 48;
/** Small enough to pass any working link. */
const SMALL_BYTES = 56;
/** One hung program must not make the whole health check time out (protocol/peer/rpc.ts). */
const PROGRAM_TIMEOUT_MS = 4_000;
const MAX_LINKS_TRIED = 64;

export type CheckedNode = Pick<
  NodeConfig,
  "warnWithoutPriority" | "self" | "nodes" | "stateDirectory" | "watchdog" | "transport"
>;

/** Runs all checks concurrently. Never rejects: a check that fails is omitted. */
export async function checkMachine(node: CheckedNode, cib: Element): Promise<readonly MachineResult[]> {
  const systemctl = (args: readonly string[]) => output("systemctl", ...args);
  const parts = [
    checkDiskSpace(node.stateDirectory),
    checkDiscarded(join(node.stateDirectory, STORE_DIRECTORY)),
    unitFindings(systemctl, ownUnit(), usesCorosync(node)),
    import("./boot-units.ts").then(({ bootFindings }) => bootFindings(systemctl, cib, node.self.name)),
    checkFstab(node, cib),
    checkLinks(node),
    import("./networkd.ts").then(({ networkdFindings }) => networkdFindings(cib, node.self)),
    checkHostNames(node),
    checkWatchdog(node, cib),
    checkPriority(node),
  ];
  const settled = await Promise.allSettled(parts);
  return settled.flatMap((part) => (part.status === "fulfilled" ? part.value : []));
}

function checkPriority({ warnWithoutPriority }: CheckedNode): readonly MachineResult[] {
  const text = warnWithoutPriority ? grantedPriority()?.problem : undefined;
  return text === undefined ? [] : [{ code: "priority-denied", topic: "cluster", text, command: "systole status" }];
}

async function checkFstab({ self }: CheckedNode, cib: Element): Promise<readonly MachineResult[]> {
  const { FSTAB, fstabFindings } = await import("./fstab.ts");
  const findDisk = async (tag: string) => (await output("findfs", tag)).trim();
  return await fstabFindings(readFileSync(FSTAB, "latin1"), findDisk, cib, self.name);
}

async function checkDiskSpace(directory: string): Promise<readonly MachineResult[]> {
  const free = await freeMiB(directory);
  if (free >= LOW_SPACE_MIB) return [];
  const text = `Only ${Math.round(free)} MiB are free where ${directory} is. A node whose disk is full leaves the cluster.`;
  return [{ code: "space-low", topic: "space", text, command: `df -h ${directory}` }];
}

async function checkDiscarded(directory: string): Promise<readonly MachineResult[]> {
  const names = (await readdir(directory)).filter((name) => name.startsWith(DISCARDED_PREFIX)).sort();
  return names.map((name) => ({
    code: "changes-discarded",
    topic: "cluster",
    text: `Changes that this node had have been discarded, after a restore or a command with --accept-loss. ${join(directory, name)} has that configuration. Repeat what you need, then delete the file.`,
    command: `systole cib apply ${join(directory, name)} --plan`,
  }));
}

/** Full-size datagrams must arrive on each link. A peer that does not answer pings yields no finding. */
async function checkLinks({ self, nodes }: CheckedNode): Promise<readonly MachineResult[]> {
  const paths = nodes
    .filter(({ id }) => id !== self.id)
    .flatMap((peer) =>
      peer.links.map(({ address }, index) => ({ peer, address, own: self.links[index]?.address ?? "" })),
    );
  const found = await Promise.all(paths.slice(0, MAX_LINKS_TRIED).map((path) => checkPathMtu(path)));
  return found.flat();
}

async function checkPathMtu(path: {
  peer: ConfiguredNode;
  address: string;
  own: string;
}): Promise<readonly MachineResult[]> {
  const { peer, address, own } = path;
  const passes = (bytes: number) => {
    const args = ["-n", "-q", "-c", "2", "-i", "0.2", "-W", "1", "-M", "do", "-s", `${bytes}`, "-I", own, address];
    return output("ping", ...args).then(
      () => true,
      () => false,
    );
  };
  if ((await passes(DATAGRAM_BYTES)) || !(await passes(SMALL_BYTES))) return [];
  const text = `Datagrams of ${DATAGRAM_BYTES} bytes do not arrive at ${peer.name} (${address}), and small ones do. The cluster will fail as soon as it sends a large message. Set the same MTU along the whole path.`;
  return [{ code: "link-mtu", topic: "links", text, command: raiseMtuCommand(own) ?? `tracepath -n ${address}` }];
}

/** The command that raises the MTU, if the local interface is the bottleneck. */
function raiseMtuCommand(own: string): string | undefined {
  const [device = ""] =
    Object.entries(networkInterfaces()).find(([, all]) => all?.some((one) => one.address === own)) ?? [];
  const file = `/sys/class/net/${device}/mtu`;
  if (device === "" || !existsSync(file) || Number(readFileSync(file, "utf8")) >= DATAGRAM_BYTES + HEADER_BYTES)
    return undefined;
  return `ip link set dev ${device} mtu 1500`;
}

/** Agents and operators reach nodes by name. */
async function checkHostNames({ nodes }: CheckedNode): Promise<readonly MachineResult[]> {
  const hosts = readFileSync("/etc/hosts", "utf8")
    .split("\n")
    .map((line) => line.replace(/#.*/, "").trim().split(/\s+/));
  return nodes.flatMap((node): MachineResult[] => {
    const wrong = nodes.find(
      (other) =>
        other.id !== node.id &&
        hosts.some(
          ([address, ...aliases]) =>
            aliases.includes(node.name) && other.links.some((link) => link.address === address),
        ),
    );
    if (wrong === undefined) return [];
    const text = `In /etc/hosts, the name ${node.name} resolves to an address of ${wrong.name}.`;
    return [{ code: "host-name-wrong", topic: "names", text, command: "vi /etc/hosts" }];
  });
}

async function checkWatchdog({ watchdog: { device } }: CheckedNode, cib: Element): Promise<readonly MachineResult[]> {
  if (watchdogUse(cib, momentNow()) === undefined || device === undefined || existsSync(device)) return [];
  const text = `The cluster relies on watchdogs, and this machine has no ${device}. Load the driver of its watchdog; softdog is the one that needs no hardware.`;
  return [{ code: "watchdog-missing", topic: "watchdog", text, command: "modprobe softdog" }];
}

/** Rejects if the program fails, is missing or times out. */
async function output(program: string, ...args: readonly string[]): Promise<string> {
  return (await runTool([program, ...args], { timeoutMs: PROGRAM_TIMEOUT_MS })).stdout;
}
