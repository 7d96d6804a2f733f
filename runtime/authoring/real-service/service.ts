// Observes the real service, without asking the agent. The check runs in private namespaces, so every process, address
// and mount that has appeared since the user's --setup command is a "part" of the service, unless it belongs to the
// plugin host.

import { spawnSync } from "node:child_process";
import { networkInterfaces } from "node:os";
import { plainText } from "../../model/one-line.ts";
import { mountTable } from "../../os/files/mounts.ts";
import { poll } from "../../os/poll.ts";
import { signalProcess } from "../../os/processes/find.ts";
import {
  allPids,
  bootId,
  descriptorsOf,
  type ProcessFacts,
  processFacts,
  procLink,
  procText,
} from "../../os/processes/proc.ts";
import type { HostedAgent, Launch } from "./hosted-agent.ts";

/** What ends by itself within this time, such as the cleanup of a container engine, is not left over. */
export const SETTLE_MS = 2_000;
export const POLL_MS = 50;
const SHOWN_PARTS = 5;

/** Lines of /proc/PID/net/ for a socket that waits for clients, with its inode. */
const LISTENERS = [
  { tables: ["tcp", "tcp6"], line: /^ *\d+: \S+ \S+ 0A(?: +\S+){5} +(\d+)/gm },
  { tables: ["udp", "udp6"], line: /^ *\d+: \S+ \S+ 07(?: +\S+){5} +(\d+)/gm },
  { tables: ["unix"], line: /^\S+ \S+ \S+ 00010000 \S+ \S+ +(\d+)/gm },
];

/** A process, an address or a mount of the service. */
export interface Part {
  readonly key: string;
  /** "process 17 (nginx)" */
  readonly name: string;
  readonly process?: ProcessFacts;
  /** The command that takes an address or a mount away. */
  readonly removal?: readonly [string, ...string[]];
}

export function formatParts(parts: readonly Part[]): string {
  const more = parts.length > SHOWN_PARTS ? [`${parts.length - SHOWN_PARTS} more`] : [];
  return plainText([...parts.slice(0, SHOWN_PARTS).map(({ name }) => name), ...more].join(", "));
}

export function without(parts: readonly Part[], others: readonly Part[]): Part[] {
  return parts.filter(({ key }) => !others.some((other) => other.key === key));
}

/** The processes among `parts` whose parent is not among them. */
export function leadersOf(parts: readonly Part[]): Part[] {
  return parts.filter(({ process }) => process && !parts.some((other) => other.process?.pid === process.parent));
}

export function signalAll(parts: readonly Part[], signal: NodeJS.Signals): void {
  for (const { process } of parts) if (process) signalProcess({ ...process, bootId: bootId() ?? "" }, signal);
}

export function acceptsClients({ process }: Part): boolean {
  if (process === undefined) return false;
  const { pid } = process;
  const open = new Set(descriptorsOf(pid).map((descriptor) => procLink(`${pid}/fd/${descriptor}`)));

  return LISTENERS.some(({ tables, line }) => {
    const text = tables.map((table) => procText(`${pid}/net/${table}`) ?? "").join("");
    return [...text.matchAll(line)].some(([, inode]) => open.has(`socket:[${inode}]`));
  });
}

/** The IP addresses, without the link-local ones, which the kernel adds by itself. */
function addresses(): Part[] {
  return Object.entries(networkInterfaces()).flatMap(([label, assigned = []]) =>
    assigned
      .filter(({ address }) => !address.startsWith("fe80:"))
      .map(({ address, cidr }): Part => {
        const [device = label] = label.split(":");
        const name = `the address ${address} on ${device}`;
        return { key: name, name, removal: ["ip", "address", "del", cidr ?? address, "dev", device] };
      }),
  );
}

function mounts(): Part[] {
  return mountTable().map(({ id, point }) => ({
    key: `mount ${id} ${point}`,
    name: `the mount ${point}`,
    removal: ["umount", "--lazy", point],
  }));
}

export class Service {
  readonly #agent: HostedAgent;
  readonly #before: Part[];
  #isSetupOver = false;

  constructor(agent: HostedAgent) {
    this.#agent = agent;
    this.#before = this.#everything();
  }

  parts(): Part[] {
    const added = without(this.#everything(), this.#before);
    if (this.#isSetupOver) return added;

    // A server that the setup has started may still be forking its workers.
    const isSetups = (pid: number) => pid !== 1 && this.#before.some((part) => part.process?.pid === pid);
    for (const part of added) if (part.process && isSetups(part.process.parent)) this.#before.push(part);
    return without(added, this.#before);
  }

  /**
   * From now on, a new child of the setup's processes is a part of the service: an engine may have started it for the
   * agent.
   */
  endSetup(): void {
    if (this.#isSetupOver) return;
    this.parts();
    this.#isSetupOver = true;
  }

  /** The process that `ctx.daemon.start` has started, while it lives. */
  daemon(): { readonly pid: number; readonly launch: Launch } | undefined {
    const pids = this.parts().map(({ process }) => process?.pid);
    return [...this.#agent.daemons].map(([pid, launch]) => ({ pid, launch })).find(({ pid }) => pids.includes(pid));
  }

  /** Waits up to `SETTLE_MS` for these parts to go away, and returns those that remain. */
  async lasting(parts: readonly Part[] = this.parts()): Promise<Part[]> {
    const left = (): Part[] => without(parts, without(parts, this.parts()));
    await poll(() => left().length === 0, { intervalMs: POLL_MS, timeoutMs: SETTLE_MS });
    return left();
  }

  /**
   * Suspends the processes, and waits for that: a process stops only when it next gets a core. A process in an
   * uninterruptible wait may not stop in time.
   */
  async freeze(processes: readonly Part[]): Promise<void> {
    signalAll(processes, "SIGSTOP");

    const isRunning = ({ process }: Part) => {
      const facts = process && processFacts(process.pid);
      return facts !== undefined && !facts.ended && !facts.isFrozen;
    };
    await poll(() => !processes.some(isRunning), { intervalMs: POLL_MS, timeoutMs: SETTLE_MS });
  }

  /** Takes the parts away without warning. */
  async destroy(parts: readonly Part[] = this.parts()): Promise<void> {
    // Suspend all processes first, so that none can react to the end of another.
    signalAll(parts, "SIGSTOP");
    signalAll(parts, "SIGKILL");
    for (const { removal } of parts.toReversed()) if (removal) spawnSync(removal[0], removal.slice(1));
    await this.lasting(parts);
  }

  #everything(): Part[] {
    return [...this.#processes(), ...addresses(), ...mounts()];
  }

  /**
   * All processes but the plugin host's. Between two calls, a child of this process is either a daemon or a helper of
   * the plugin host. The descendants of a helper are the host's too, except with full trust, where the plugin starts
   * programs itself.
   */
  #processes(): Part[] {
    const { daemons, source } = this.#agent;
    const live = allPids().flatMap((pid) => {
      const facts = processFacts(pid);
      return facts === undefined || facts.ended ? [] : [facts];
    });

    const isHosts = (facts: ProcessFacts | undefined): boolean => {
      if (facts === undefined || daemons.has(facts.pid)) return false;
      if (facts.parent === process.pid) return true;
      return source.fullTrust !== true && isHosts(live.find(({ pid }) => pid === facts.parent));
    };
    return live
      .filter((facts) => !isHosts(facts))
      .map((facts) => ({
        key: `process ${facts.pid} ${facts.startTicks}`,
        name: `process ${facts.pid} (${procText(`${facts.pid}/comm`)?.trim()})`,
        process: facts,
      }));
  }
}
