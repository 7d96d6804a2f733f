// Decides whether a preflight result holds although some of the resource's dependencies do not run on the node. For
// example, a file may be missing only because its file system is not mounted there. A dependency that would provide the
// missing thing is called its supplier.

import type { NotReady, PreflightResult } from "../../../../sdk/mod.ts";
import { agentOf } from "../../cib/resources.ts";
import { addressesIn, canonicalAddress } from "../../cib/virtual-ips.ts";
import { traitValues } from "../../plugins/traits.ts";
import type { Definition, Preflight } from "../preflight.ts";

const SOFTWARE_DIRECTORIES = ["/bin", "/sbin", "/lib", "/usr/bin", "/usr/sbin", "/usr/lib"];
const RUNTIME_DIRECTORIES = ["/run", "/var/run", "/tmp"];

/** An agent's result, with the paths that it concerns. */
export interface PreflightFinding {
  readonly result: PreflightResult;
  /**
   * The path of the missing file or, if the result is "ready", the paths in the parameters. Each is given as written,
   * and with symbolic links resolved.
   */
  readonly paths: readonly string[];
  /** The resource's own files that a person has changed on the node. */
  readonly editedFiles?: readonly string[];
}

export function isAnyWithin(paths: readonly string[], directories: readonly string[]): boolean {
  return paths.some((path) => directories.some((directory) => `${path}/`.startsWith(directory.replace(/\/*$/, "/"))));
}

export function mountPointsOf({ traits, parameters }: Definition): string[] {
  return traits.supplies === "mount" ? traitValues(traits, "mountParameter", parameters) : [];
}

function isService({ traits: { supplies = "service", passive } }: Definition): boolean {
  return supplies === "service" && !passive;
}

/**
 * Whether starting `supplier` might remove a cause of "not ready". `paths` is where the missing file was sought.
 * - No dependency removes the cause `local`. Any dependency may remove the cause `service`, or an unnamed cause.
 * - A name needs a service, which may be a DNS server. A virtual IP or a mount resolves no name.
 * - Otherwise the supplier's trait `supplies` decides, if it has one. A missing address needs a supplier of addresses.
 *   A missing file needs a supplier that creates files at its path: a mount below its mount point, a device in /dev, or
 *   a service in a runtime directory.
 */
export function couldSupply(supplier: Definition, cause: NotReady["cause"], paths: readonly string[]): boolean {
  if (cause === "local") return false;
  if (cause === undefined || cause === "service") return true;
  if (cause === "name") return isService(supplier);

  const supply = supplier.traits.supplies;
  // Without the trait, an agent may supply anything but the operating system's software.
  if (supply === undefined)
    return paths.length === 0 || paths.some((path) => !isAnyWithin([path], SOFTWARE_DIRECTORIES));
  if (supply === "address" || cause !== "file") return cause === supply;
  if (paths.length === 0) return supply !== "service";

  const directories = { mount: mountPointsOf(supplier), device: ["/dev"], service: RUNTIME_DIRECTORIES };
  return isAnyWithin(paths, directories[supply]);
}

/**
 * The absent dependency that is known to supply what is missing. Stricter than `couldSupply`: the check has named the
 * missing thing, and the traits of the supplier promise it.
 */
function knownSupplier({ result, paths }: PreflightFinding, absent: readonly Definition[]): Definition | undefined {
  // With "ready", the agent has seen only what the mount will hide.
  if (result === "ready") return absent.find((supplier) => isAnyWithin(paths, mountPointsOf(supplier)));

  switch (result.cause) {
    case "file":
      return absent.find((supplier) =>
        isAnyWithin(paths, supplier.traits.supplies === "device" ? ["/dev"] : mountPointsOf(supplier)),
      );
    case "address": {
      const suppliers = (result.addresses ?? []).map((address) =>
        absent.find((supplier) => hasAddress(supplier, address)),
      );
      return suppliers.includes(undefined) ? undefined : suppliers[0];
    }
    case "service":
      return absent.find(isService);
    default:
      return undefined;
  }
}

function hasAddress({ traits, parameters }: Definition, address: string): boolean {
  const supplied = traits.supplies === "address" ? addressesIn(traits, parameters) : [];
  return supplied.map(canonicalAddress).includes(canonicalAddress(address));
}

function awaitedReason({ resource }: Definition, result: PreflightResult): string {
  if (result === "ready") return `It uses files on ${resource.id}, which is not mounted there.`;

  const finding = "unknown" in result ? result.unknown : result.notReady;
  return `The check needs ${resource.id}, which does not run there. ${finding}`;
}

/**
 * Turns an agent's finding into the node's result. If a dependency is known to supply what is missing, the result is
 * unknown by design (`needsStart`). If a dependency merely could supply it, the result is unknown, as a doubt.
 * `absent`: the resources that this resource depends on and that do not run on the node, nearest first.
 */
export function qualified(finding: PreflightFinding, absent: readonly Definition[]): Preflight {
  const { result, paths } = finding;
  const known = knownSupplier(finding, absent);
  if (known !== undefined) return { state: "unknown", reason: awaitedReason(known, result), needsStart: true };

  if (result === "ready") return { state: result };
  if ("unknown" in result)
    return { state: "unknown", reason: result.unknown, ...(result.needsStart === true && { needsStart: true }) };

  const possible = absent.find((supplier) => couldSupply(supplier, result.cause, paths));
  return possible === undefined
    ? { state: "not-ready", reason: result.notReady }
    : { state: "unknown", reason: awaitedReason(possible, result) };
}

/**
 * Whether a start would fail without further harm: without a ban from other nodes, and without a failed stop. That
 * holds for a plugin if this node lacks a file, an address or an interface, because only invalid parameters are fatal,
 * and its monitor decides the stop. It does not hold for a script, which may give any exit code for both. Nor does it
 * hold for the cause `local`, which includes addresses that no node may take, and servers that a stop would find.
 */
export function isContained(resource: Definition["resource"], { result }: PreflightFinding): boolean {
  const cause = result !== "ready" && "notReady" in result ? result.cause : undefined;
  return (
    agentOf(resource).startsWith("ocf:systole:") && (cause === "file" || cause === "address" || cause === "interface")
  );
}
