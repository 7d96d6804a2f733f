// Reads and changes a network interface with Linux `ip`.

import { AgentError, isAgentError, type Run } from "systole/sdk";
import { type Address, canonicalAddress } from "./addresses.ts";

export interface Present {
  readonly local: string;
  readonly prefix: number;
  /** Duplicate address detection is pending or has failed. */
  readonly tentative: boolean;
  /** IPv4: an earlier address of the interface has the same network. */
  readonly secondary: boolean;
}

/** The relevant part of `ip -j address show`. */
export interface Interface {
  /** Its main name. `ip` also knows it by alternative names, which arping and sysctl do not. */
  readonly name: string;
  readonly index: number;
  readonly up: boolean;
  /** False for loopback and tunnels, which need no announcements. */
  readonly hasNeighbours: boolean;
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

/** Undefined if there is no such interface. */
export async function readInterface(run: Run, device: string): Promise<Interface | undefined> {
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
    name: String(member(found, "ifname") ?? device),
    index: Number(member(found, "ifindex")),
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

export interface Listed {
  readonly name: string;
  readonly addresses: readonly Prefixed[];
}

/** The brief form keeps the output of a host with thousands of interfaces within its limit. */
export async function listInterfaces(run: Run): Promise<readonly Listed[]> {
  const shown: unknown = JSON.parse((await run("ip", ["-j", "-br", "address", "show"])).stdout);
  return list(shown).map((entry) => ({
    name: String(member(entry, "ifname")),
    addresses: list(member(entry, "addr_info")).map((info) => ({
      local: String(member(info, "local")),
      prefix: Number(member(info, "prefixlen")),
    })),
  }));
}

/** Ignores spelling and prefix length. */
export function isSame(one: Prefixed, other: Prefixed): boolean {
  return canonicalAddress(one.local) === canonicalAddress(other.local);
}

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

/** Runs an optional program. A failure or a missing program is returned as `problem`, a clause for a message. */
export async function tryRun(
  run: Run,
  program: string,
  args: readonly string[],
): Promise<{ readonly stdout: string } | { readonly problem: string }> {
  try {
    const { code, stdout, stderr } = await run(program, args, { allowFailure: true });
    return code === 0 ? { stdout } : { problem: `${program} failed: ${stderr.trim() || `exit code ${code}`}` };
  } catch (error) {
    return { problem: startProblem(program, error) };
  }
}

/** Why a program could not be run, as a clause. Rethrows an unexpected error. */
export function startProblem(program: string, error: unknown): string {
  if (!isAgentError(error)) throw error;
  return error.code === "not-installed" ? `${program} is not installed` : error.message;
}

export function sysctlName(version: 4 | 6, device: string, setting: string): string {
  return `net.ipv${version}.conf.${device.replaceAll(".", "/")}.${setting}`;
}

/** Changes kernel settings; resolves with the reason if that fails. */
export async function sysctl(run: Run, ...assignments: readonly string[]): Promise<string | undefined> {
  const result = await tryRun(run, "sysctl", ["-q", "-w", ...assignments]);
  return "problem" in result ? result.problem : undefined;
}

/** Runs `ip`. Missing privileges get their own code, because a retry on this node would not help. */
async function change(run: Run, args: readonly string[]): Promise<void> {
  const { code, stderr } = await run("ip", args, { allowFailure: true });
  if (code === 0) return;
  const kind = /Operation not permitted/.test(stderr) ? "privileges" : "generic";
  throw new AgentError(kind, `ip ${args.join(" ")} failed: ${stderr.trim()}`);
}
