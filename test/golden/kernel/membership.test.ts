// Readable transcripts of the membership protocol: commands to a simulated network, and the messages and effects that
// follow.
//
//   nodes 5 links=2      a network of that many nodes (seed=, heartbeat=, timeout=, links=)
//   start 1 2            also: crash, pause, resume, leave
//   cut 1 3              nothing that 1 sends reaches 3 (a third number: on that link only)
//   partition 1 2 | 3    mend        lose install 2    (the next two installs are lost)
//   run 1100             milliseconds

import { readdirSync } from "node:fs";
import { fileURLToPath } from "node:url";
import type { Datagram } from "../../../runtime/kernel/membership/datagram.ts";
import type { View } from "../../../runtime/kernel/membership/view.ts";
import { MembershipNet, type NetEvent } from "../../sim/membership-net.ts";
import { goldenTests } from "../text.ts";

const DIRECTORY = new URL(".", import.meta.url);

class Conversation {
  #net = new MembershipNet({ nodes: 1 });
  #lines: string[] = [];
  readonly #lastHeartbeat = new Map<number, string>();
  #losing: { type: string; left: number } | undefined;

  /** Runs a command and returns the resulting lines. */
  command(line: string): string[] {
    this.#lines = [];
    const [verb = "", ...words] = line.split(/\s+/);
    this.#obey(verb, words);
    return this.#lines;
  }

  #obey(verb: string, words: readonly string[]): void {
    const ids = words.map(Number);
    const [first = 0, second = 0, third] = ids;
    if (verb === "nodes") this.#open(first, words.slice(1));
    else if (verb === "run") this.#net.run(first);
    else if (verb === "start") for (const id of ids) this.#net.start(id);
    else if (verb === "crash") for (const id of ids) this.#net.crash(id);
    else if (verb === "pause") for (const id of ids) this.#net.pause(id);
    else if (verb === "resume") for (const id of ids) this.#net.resume(id);
    else if (verb === "leave") for (const id of ids) this.#net.input(id, { type: "leave" });
    else if (verb === "cut") this.#net.cut(first, second, third);
    else if (verb === "partition") this.#partition(words);
    else if (verb === "mend") this.#net.mendAll();
    else if (verb === "lose") this.#losing = { type: words[0] ?? "", left: second };
    else throw new Error(`there is no command ${verb}`);
  }

  #open(nodes: number, settings: readonly string[]): void {
    const given = new Map(settings.map((setting) => [setting.split("=")[0], Number(setting.split("=")[1])]));
    this.#net = new MembershipNet({
      nodes,
      seed: given.get("seed") ?? 1,
      links: given.get("links") ?? 1,
      heartbeatIntervalMs: given.get("heartbeat") ?? 200,
      detectionTimeoutMs: given.get("timeout") ?? 1000,
    });
    this.#net.onEvent = (event) => this.#logEvent(event);
    this.#net.filter = (from, to, link, datagram) => this.#logDatagram(from, to, link, datagram);
  }

  #partition(words: readonly string[]): void {
    const bar = words.indexOf("|");
    this.#net.partition(words.slice(0, bar).map(Number), words.slice(bar + 1).map(Number));
  }

  #log(words: string): void {
    this.#lines.push(`${this.#net.nowMs.toFixed(1).padStart(8)} ${words}`);
  }

  #logEvent({ node, effect }: NetEvent): void {
    if (effect.type === "view") this.#log(`${node} INSTALLS ${viewText(effect.view)}`);
    else if (effect.type === "note") this.#log(`${node} notes: ${effect.text}`);
    else if (effect.type !== "deliver") this.#log(`${node} ${effect.type}`);
  }

  /**
   * Logs a heartbeat once for all receivers, and only if its content has changed. Logs other datagrams as they are sent
   * on the first link.
   */
  #logDatagram(from: number, to: number, link: number, datagram: Datagram): boolean {
    const lost = this.#losing?.type === datagram.type && this.#losing.left > 0;
    if (lost && this.#losing !== undefined) this.#losing.left -= 1;
    if (datagram.type === "heartbeat") {
      const reachable = datagram.heard.map(({ id }) => id).join(" ") || "nobody";
      const words = `hears ${reachable}, is in ${idText(datagram.view)}`;
      if (this.#lastHeartbeat.get(from) !== words) this.#log(`${from} ${words}`);
      this.#lastHeartbeat.set(from, words);
    } else if (datagram.type !== "hail" && (link === 0 || lost)) {
      this.#log(`${from} -> ${to} ${datagramText(datagram)}${lost ? " (lost)" : ""}`);
    }
    return !lost;
  }
}

function idText({ number, proposer }: View["id"]): string {
  return `${number}/${proposer}`;
}

function viewText({ id, members, departures }: View): string {
  const names = members.map((member) =>
    member.incarnation === 1 ? `${member.id}` : `${member.id}.${member.incarnation}`,
  );
  const gone = departures.map((departure) => `${departure.id} ${departure.cause}`);
  return `${idText(id)} { ${names.join(" ")} }${gone.length > 0 ? ` away: ${gone.join(", ")}` : ""}`;
}

function datagramText(datagram: Datagram): string {
  switch (datagram.type) {
    case "propose":
      return `propose ${idText(datagram.id)} { ${datagram.members.map(({ id }) => id).join(" ")} }`;
    case "refuse":
      return `refuse ${idText(datagram.id)}, promised ${datagram.promised}`;
    case "accept":
      return `accept ${idText(datagram.id)}`;
    case "install":
      return `install ${idText(datagram.view.id)}`;
    default:
      return datagram.type;
  }
}

for (const name of readdirSync(DIRECTORY)
  .filter((file) => file.endsWith(".txt") && !file.startsWith("cib-"))
  .sort()) {
  // The cases of a file share state: each continues the previous one, until `nodes` creates a new network.
  const conversation = new Conversation();
  goldenTests(fileURLToPath(new URL(name, DIRECTORY)), (input) => {
    const commands = input.split("\n").filter((line) => !line.startsWith("#"));
    return commands.flatMap((line) => [`> ${line}`, ...conversation.command(line.trim())]).join("\n");
  });
}
