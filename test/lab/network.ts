// Private test networks: a namespace with a bridge per link, and a namespace per node, joined by veth pairs. A link can be disconnected, or lose some or all
// packets in one direction. Nothing outside these namespaces is touched. Needs root.

import { spawnSync } from "node:child_process";

/** Each link is a separate subnet; a node's address ends in its id. */
export const LINKS = ["10.99.1.", "10.99.2."] as const;

let created = 0;

/** The reason why networks cannot be created here, or undefined. */
export function networksMissing(): string | undefined {
  const name = `systole-try-${process.pid}`;
  if (spawnSync("ip", ["netns", "add", name], { stdio: "ignore" }).status !== 0)
    return "network namespaces cannot be made here: needs root, iproute2 and CAP_SYS_ADMIN";
  const bridge = spawnSync("ip", ["-n", name, "link", "add", "name", "b0", "type", "bridge"], { stdio: "ignore" });
  spawnSync("ip", ["netns", "del", name], { stdio: "ignore" });
  return bridge.status === 0 ? undefined : "bridges cannot be made here";
}

/** The networks of one cluster. */
export interface Networks {
  /** Command prefix that runs a program in a node's namespace. */
  enter(id: number): readonly string[];
  /** Disconnects a node from a link's switch, or reconnects it. */
  cable(id: number, link: number, plugged: boolean): void;
  /** Drops all of a node's outgoing (`mute`) or incoming (`deaf`) packets on a link. */
  lose(id: number, link: number, how: "mute" | "deaf" | "nothing"): void;
  /** Sets the loss rates of a node's incoming packets, until the next call. Needs nftables. */
  sieve(id: number, losses: readonly Loss[]): void;
  /** Removes all namespaces. */
  remove(): void;
}

/** Loss rate of the packets that `from` sends on a link. */
export interface Loss {
  readonly from: number;
  readonly link: number;
  readonly percent: number;
}

/** Creates the networks for nodes 1 to `count`. */
export function makeNetworks(count: number): Networks {
  created += 1;
  const prefix = `systole-${process.pid}-${created}`;
  const hub = `${prefix}-hub`;
  const spaces = [hub, ...Array.from({ length: count }, (_, index) => `${prefix}-n${index + 1}`)];
  const remove = (): void => {
    for (const space of spaces) spawnSync("ip", ["netns", "del", space], { stdio: "ignore" });
  };
  try {
    for (const space of spaces) ip("netns", "add", space);
    for (const [link, network] of LINKS.entries()) {
      ip("-n", hub, "link", "add", "name", `br${link}`, "type", "bridge");
      ip("-n", hub, "link", "set", "dev", `br${link}`, "up");
      for (let id = 1; id <= count; id += 1) layCable(hub, `${prefix}-n${id}`, id, link, `${network}${id}/24`);
    }
  } catch (error) {
    remove();
    throw error;
  }
  return {
    enter: (id) => ["ip", "netns", "exec", `${prefix}-n${id}`],
    cable: (id, link, plugged) => ip("-n", hub, "link", "set", "dev", `p${id}-${link}`, plugged ? "up" : "down"),
    lose: (id, link, how) => {
      // A qdisc that drops everything, at the sending end of the affected direction.
      swallow(`${prefix}-n${id}`, `link${link}`, how === "mute");
      swallow(hub, `p${id}-${link}`, how === "deaf");
    },
    sieve: (id, losses) => run("ip", ["netns", "exec", `${prefix}-n${id}`, "nft", "-f", "-"], sieveRules(losses)),
    remove,
  };
}

/** nft rules that replace the previous ones. */
function sieveRules(losses: readonly Loss[]): string {
  const rules = losses.map(({ from, link, percent }) => {
    const some = percent < 100 ? `numgen random mod 100 < ${percent}` : "";
    return `ip saddr ${LINKS[link]}${from} ${some} drop`;
  });
  const hook = "type filter hook input priority 0;";
  return `table ip sieve\ndelete table ip sieve\ntable ip sieve { chain input { ${hook}\n${rules.join("\n")}\n}\n}\n`;
}

function layCable(hub: string, space: string, id: number, link: number, address: string): void {
  const port = `p${id}-${link}`;
  ip("-n", hub, "link", "add", "name", port, "type", "veth", "peer", "name", `link${link}`, "netns", space);
  ip("-n", hub, "link", "set", "dev", port, "master", `br${link}`, "up");
  ip("-n", space, "address", "add", address, "dev", `link${link}`);
  ip("-n", space, "link", "set", "dev", `link${link}`, "up");
  ip("-n", space, "link", "set", "dev", "lo", "up");
}

function swallow(space: string, device: string, everything: boolean): void {
  if (everything) run("tc", ["-n", space, "qdisc", "replace", "dev", device, "root", "blackhole"]);
  else spawnSync("tc", ["-n", space, "qdisc", "del", "dev", device, "root"], { stdio: "ignore" });
}

function ip(...args: readonly string[]): void {
  run("ip", args);
}

function run(program: string, args: readonly string[], input = ""): void {
  const { status, stderr } = spawnSync(program, args, { encoding: "utf8", input });
  if (status !== 0) throw new Error(`${program} ${args.join(" ")}: ${stderr}`);
}
