// Decides whether a preflight result holds although some of the resource's dependencies do not run on the node.

import type { NotReady, PreflightResult } from "../../../../sdk/mod.ts";
import { agentOf } from "../../cib/resources.ts";
import { traitValues } from "../../plugins/traits.ts";
import type { Definition, Preflight } from "../preflight.ts";

const SOFTWARE_DIRECTORIES = ["/bin", "/sbin", "/lib", "/usr/bin", "/usr/sbin", "/usr/lib"];
const RUNTIME_DIRECTORIES = ["/run", "/var/run", "/tmp"];

/** An agent's result, with the paths that it concerns. */
export interface PreflightFinding {
  readonly result: PreflightResult;
  /**
   * Of the missing file, or of the parameters if the result is "ready": as written, and with symbolic links resolved.
   */
  readonly paths: readonly string[];
}

export function isAnyWithin(paths: readonly string[], directories: readonly string[]): boolean {
  return paths.some((path) => directories.some((directory) => `${path}/`.startsWith(directory.replace(/\/*$/, "/"))));
}

export function mountPointsOf({ traits, parameters }: Definition): string[] {
  return traits.supplies === "mount" ? traitValues(traits, "mountParameter", parameters) : [];
}

export function couldSupply(supplier: Definition, cause: NotReady["cause"], paths: readonly string[]): boolean {
  if (cause === "local") return false;
  if (cause === undefined) return true;

  const supply = supplier.traits.supplies;
  // Without the trait, an agent may supply anything but the operating system's software.
  if (supply === undefined)
    return paths.length === 0 || paths.some((path) => !isAnyWithin([path], SOFTWARE_DIRECTORIES));
  if (supply === "address" || cause !== "file") return cause === supply;
  if (paths.length === 0) return supply !== "service";

  const directories = { mount: mountPointsOf(supplier), device: ["/dev"], service: RUNTIME_DIRECTORIES };
  return isAnyWithin(paths, directories[supply]);
}

/** `absent`: the resources that this one depends on and that do not run on the node, nearest first. */
export function qualified({ result, paths }: PreflightFinding, absent: Iterable<Definition>): Preflight {
  if (result !== "ready" && "unknown" in result) return { state: "unknown", reason: result.unknown };

  for (const supplier of absent) {
    const when = `It cannot be checked before ${supplier.resource.id} runs on the node`;
    if (result !== "ready" && couldSupply(supplier, result.cause, paths))
      return { state: "unknown", reason: `${when}: ${result.notReady}` };
    // The agent has seen only what the mount will hide.
    if (result === "ready" && isAnyWithin(paths, mountPointsOf(supplier)))
      return { state: "unknown", reason: `${when}: it uses files on that file system.` };
  }
  return result === "ready" ? { state: result } : { state: "not-ready", reason: result.notReady };
}

/**
 * Whether a start would fail without further harm. A plugin's does if this node lacks something: only invalid
 * parameters are fatal, and its monitor decides the stop. A script may give any exit code for both, and the cause
 * `local` includes addresses that no node may take, and servers that a stop would find.
 */
export function isContained(resource: Definition["resource"], { result }: PreflightFinding): boolean {
  const cause = result !== "ready" && "notReady" in result ? result.cause : undefined;
  return agentOf(resource).startsWith("ocf:systole:") && cause !== undefined && cause !== "local";
}
