// A network interface through Linux `ip`: what is on it, and how it is changed.

import { AgentError, isAgentError, type Run } from "systole/sdk";
import { type Address, spelledOut } from "./addresses.ts";

/** An address that is on the interface. */
export interface Present {
  readonly local: string;
  readonly prefix: number;
  /** Duplicate address detection has not passed, or has found another machine. */
  readonly tentative: boolean;
  /** IPv4: an earlier address of the interface has the same network. */
  readonly secondary: boolean;
}

/** What `ip -j address show` says of an interface, as far as it is used here. */
export interface Interface {
  readonly up: boolean;
  /** False for loopback and tunnels: there is nobody to announce an address to. */
  readonly hasNeighbours: boolean;
  /** Whether it has a link, and how often it has got and lost one. */
  readonly carrier: boolean;
  readonly carrierChanges: string;
  readonly addresses: readonly Present[];
}

function member(value: unknown, name: string): unknown {
  return typeof value === "object" && value !== null
    ? Object.entries(value).find(([key]) => key === name)?.[1]
    : undefined;
}

function list(value: unknown): readonly unknown[] {
  return Array.isArray(value) ? value : [];
}

/** The interface as it is; undefined if there is none of that name. */
export async function look(run: Run, device: string): Promise<Interface | undefined> {
  const { code, stdout, stderr } = await run("ip", ["-j", "-s", "-s", "address", "show", "dev", device], {
    allowFailure: true,
  });
  if (code !== 0) {
    if (/does not exist/.test(stderr)) return undefined;
    throw new AgentError("generic", `ip cannot show interface ${device}: ${stderr.trim()}`);
  }
  const shown: unknown = JSON.parse(stdout);
  const found = list(shown).find((one) => member(one, "ifname") === device) ?? list(shown)[0];
  const flags = list(member(found, "flags"));
  return {
    up: flags.includes("UP"),
    hasNeighbours: !flags.includes("NOARP") && !flags.includes("LOOPBACK"),
    carrier: !flags.includes("NO-CARRIER"),
    carrierChanges: String(member(member(member(found, "stats64"), "tx"), "carrier_changes") ?? ""),
    addresses: list(member(found, "addr_info")).map((info) => ({
      local: String(member(info, "local")),
      prefix: Number(member(info, "prefixlen")),
      tentative: member(info, "tentative") === true || member(info, "dadfailed") === true,
      secondary: member(info, "secondary") === true,
    })),
  };
}

type Prefixed = Pick<Address, "local" | "prefix">;

/** Whether it is the same address, in whatever spelling and with whatever prefix length. */
export function isSame(one: Prefixed, other: Prefixed): boolean {
  return spelledOut(one.local) === spelledOut(other.local);
}

/** The address on the interface. */
export function find(found: Interface | undefined, address: Address): Present | undefined {
  return found?.addresses.find((one) => isSame(one, address));
}

export async function add(
  run: Run,
  { local, prefix }: Prefixed,
  device: string,
  flags: readonly string[] = [],
): Promise<void> {
  await change(run, ["address", "replace", `${local}/${prefix}`, "dev", device, ...flags]);
}

export async function remove(run: Run, { local, prefix }: Prefixed, device: string): Promise<void> {
  await change(run, ["address", "del", `${local}/${prefix}`, "dev", device]);
}

/** Runs a program that the agent can do without: a failure, also a missing program, is a clause. */
export async function tryRun(
  run: Run,
  program: string,
  args: readonly string[],
): Promise<{ readonly stdout: string } | { readonly problem: string }> {
  try {
    const { code, stdout, stderr } = await run(program, args, { allowFailure: true });
    return code === 0 ? { stdout } : { problem: `${program} failed: ${stderr.trim() || `exit code ${code}`}` };
  } catch (error) {
    if (!isAgentError(error)) throw error;
    return { problem: error.code === "not-installed" ? `${program} is not installed` : error.message };
  }
}

/** The name of a kernel setting of the interface. */
export function sysctlName(version: 4 | 6, device: string, setting: string): string {
  return `net.ipv${version}.conf.${device.replaceAll(".", "/")}.${setting}`;
}

/** Changes kernel settings; resolves with the reason if that fails. */
export async function sysctl(run: Run, ...assignments: readonly string[]): Promise<string | undefined> {
  const result = await tryRun(run, "sysctl", ["-q", "-w", ...assignments]);
  return "problem" in result ? result.problem : undefined;
}

/** `ip` as an error of ours: a missing right is no reason to try the same again here. */
async function change(run: Run, args: readonly string[]): Promise<void> {
  const { code, stderr } = await run("ip", args, { allowFailure: true });
  if (code === 0) return;
  const kind = /Operation not permitted/.test(stderr) ? "privileges" : "generic";
  throw new AgentError(kind, `ip ${args.join(" ")} failed: ${stderr.trim()}`);
}
