// A private network: a namespace for each machine, and a hub namespace with a bridge for each link. A link can be
// disconnected, or lose packets in one direction. Nothing outside these namespaces is touched. Needs "namespaces".

import { spawnSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import { type Command, runSync } from "./command.ts";

/** The cluster's links. Each is a separate subnet; a node's address ends in its id. */
export const LINKS = ["10.99.1.", "10.99.2."] as const;

/** Loss rate of the packets that `from` sends on a link. */
export interface Loss {
  readonly from: number;
  readonly link: number;
  readonly percent: number;
}

/** A machine's id, or the hub, where clients run. */
type Place = number | "hub";

export class Network {
  /** Random, because tests in separate PID namespaces have the same process ids. */
  readonly #name = `systole-${randomBytes(4).toString("hex")}`;
  readonly #places: Place[];
  #hasServiceBridge = false;

  /** Connects machines 1 to `count`, whose devices are link0 and link1. */
  constructor(count: number) {
    const ids = Array.from({ length: count }, (_, index) => index + 1);
    this.#places = ["hub", ...ids];
    try {
      runSync(["ip", "-batch", "-"], { input: this.#forEachNamespace("add") });
      this.#ip(
        "hub",
        LINKS.flatMap((_, link) => this.#bridgeCommands(link, ids)),
      );
      for (const id of ids) this.#ip(id, ["link set lo up", ...linkCommands(id)]);
    } catch (error) {
      this.remove();
      throw error;
    }
  }

  /** Connects one more machine. Its id is below 254. */
  add(id: number): void {
    this.#places.push(id);
    runSync(["ip", "netns", "add", this.#namespace(id)]);
    this.#ip(
      "hub",
      LINKS.flatMap((_, link) => this.#linkCableCommands(link, id)),
    );
    this.#ip(id, ["link set lo up", ...linkCommands(id)]);
  }

  /** The prefix that runs a command there. */
  enter(place: Place): Command {
    return ["ip", "netns", "exec", this.#namespace(place)];
  }

  /** Gives a machine an eth0 for its services: 192.0.2.ID/24 and 2001:db8::ID/64. The hub is host 254. */
  addServiceLink(id: number): void {
    const bridge = ["link add name lan address 02:00:00:00:00:fe type bridge", ...serviceCommands("lan", 254)];
    this.#ip("hub", [...(this.#hasServiceBridge ? [] : bridge), ...this.#cableCommands("lan", `lan${id}`, id, "eth0")]);
    this.#hasServiceBridge = true;
    this.#ip(id, serviceCommands("eth0", id));
  }

  /** Removes what a power cut would: the virtual IPs of eth0, and the firewall rules. Needs nftables. */
  reset(id: number): void {
    this.#ip(id, ["address flush dev eth0", ...serviceCommands("eth0", id)]);
    runSync([...this.enter(id), "nft", "flush", "ruleset"]);
  }

  /** Disconnects a machine from a link's bridge, or reconnects it. */
  cable(id: number, link: number | "service", isPlugged: boolean): void {
    const port = link === "service" ? `lan${id}` : `p${id}-${link}`;
    this.#ip("hub", [`link set dev ${port} ${isPlugged ? "up" : "down"}`]);
  }

  /** Drops all of a machine's outgoing (`mute`) or incoming (`deaf`) packets on a link. */
  lose(id: number, link: number, how: "mute" | "deaf" | "nothing"): void {
    this.#dropOutput(id, `link${link}`, how === "mute");
    this.#dropOutput("hub", `p${id}-${link}`, how === "deaf");
  }

  /** Sets the loss rates of a machine's incoming packets, until the next call. Needs nftables. */
  sieve(id: number, losses: readonly Loss[]): void {
    const rules = losses.map(({ from, link, percent }) => {
      const sample = percent < 100 ? `numgen random mod 100 < ${percent}` : "";
      return `ip saddr ${LINKS[link]}${from} ${sample} drop`;
    });
    const chain = `chain input { type filter hook input priority 0;\n${rules.join("\n")}\n}`;
    const input = `table ip sieve\ndelete table ip sieve\ntable ip sieve { ${chain}\n}\n`;
    runSync([...this.enter(id), "nft", "-f", "-"], { input });
  }

  remove(): void {
    spawnSync("ip", ["-force", "-batch", "-"], { input: this.#forEachNamespace("del") });
  }

  #namespace(place: Place): string {
    return `${this.#name}-${place}`;
  }

  #forEachNamespace(verb: "add" | "del"): string {
    return this.#places.map((place) => `netns ${verb} ${this.#namespace(place)}`).join("\n");
  }

  #bridgeCommands(link: number, ids: readonly number[]): string[] {
    return [`link add name br${link} up type bridge`, ...ids.flatMap((id) => this.#linkCableCommands(link, id))];
  }

  #linkCableCommands(link: number, id: number): string[] {
    return this.#cableCommands(`br${link}`, `p${id}-${link}`, id, `link${link}`);
  }

  #cableCommands(bridge: string, port: string, id: number, device: string): string[] {
    const peer = `peer name ${device} netns ${this.#namespace(id)}`;
    return [`link add name ${port} type veth ${peer}`, `link set dev ${port} master ${bridge} up`];
  }

  #dropOutput(place: Place, device: string, isDropped: boolean): void {
    const qdisc = ["-n", this.#namespace(place), "qdisc"];
    if (isDropped) runSync(["tc", ...qdisc, "replace", "dev", device, "root", "blackhole"]);
    else spawnSync("tc", [...qdisc, "del", "dev", device, "root"]);
  }

  #ip(place: Place, commands: readonly string[]): void {
    runSync(["ip", "-n", this.#namespace(place), "-batch", "-"], { input: commands.join("\n") });
  }
}

function linkCommands(id: number): string[] {
  return LINKS.flatMap((subnet, link) => [`address add ${subnet}${id}/24 dev link${link}`, `link set link${link} up`]);
}

function serviceCommands(device: string, host: number): string[] {
  return [
    `address add 192.0.2.${host}/24 dev ${device}`,
    `address add 2001:db8::${host}/64 dev ${device} nodad`,
    `link set ${device} up`,
  ];
}
