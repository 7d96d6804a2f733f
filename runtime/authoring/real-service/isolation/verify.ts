// Checks the isolation of `systole conform --real` from inside, by what the kernel reports. It does not rely on the
// script that has built the isolation.
//
// The isolation has limits:
// - It prevents accidents only. As root, malicious code could still mount the machine's control groups.
// - For root, /proc/sys is covered read-only, so nested containers cannot have their own PID namespace. Shifting the
//   ids instead would need idmapped mounts, which overlays lack.
// - For an ordinary user, bubblewrap refuses the ambient capabilities, so Deno alone confines the plugin.

import { accessSync, constants, statSync } from "node:fs";
import type { Static } from "typebox";
import * as Type from "typebox";
import { type Mount, mountTable } from "../../../os/files/mounts.ts";
import { procLink } from "../../../os/processes/proc.ts";

const NAMESPACES = ["user", "mnt", "pid", "net", "ipc", "uts"];
const DEVICES = /^\/dev\/(null|zero|full|random|urandom|tty)$/;
const PRIVATE_DIRECTORIES = ["/dev", "/proc", "/run", "/sys", "/tmp"];
const KERNEL_SETTINGS = ["/proc/sys/kernel/core_pattern", "/proc/sys/vm/drop_caches", "/proc/sysrq-trigger", "/sys"];

/**
 * What the launcher tells the isolated program, so that it can tell the machine's mounts and namespaces from its own.
 */
export const Outside = Type.Object({
  /** The source of the mounts that were made for this run. */
  label: Type.String(),
  namespaces: Type.Array(Type.String()),
});
export type Outside = Static<typeof Outside>;

/** The namespaces of this process, such as `net:[4026531840]`. */
export function ownNamespaces(): string[] {
  return NAMESPACES.flatMap((name) => procLink(`self/ns/${name}`) ?? []);
}

function isWritable(path: string): boolean {
  try {
    accessSync(path, constants.W_OK);
    return true;
  } catch {
    return false;
  }
}

function isHarmlessDevice({ point, options }: Mount): boolean {
  return DEVICES.test(point) && options.includes("ro") && statSync(point).isCharacterDevice();
}

/** The ways in which this process could change the machine, as clauses. */
export function isolationProblems({ label, namespaces }: Outside): string[] {
  const own = ownNamespaces();
  const mounts = mountTable();
  const hasDevices = ({ type, options }: Mount) => /^(overlay|tmpfs)$/.test(type) && !options.includes("nodev");

  return [
    ...(own.length < NAMESPACES.length || namespaces.length < NAMESPACES.length ? ["a namespace is unknown"] : []),
    ...own
      .filter((namespace) => namespaces.includes(namespace))
      .map((namespace) => `the namespace ${namespace} is the machine's`),
    // Process 1 is the shell that made the mounts (script.ts).
    ...(procLink("1/root") === undefined ? [] : ["the process that has made the mounts is within reach"]),
    ...mounts
      .filter((mount) => !isHarmlessDevice(mount) && (mount.source !== label || hasDevices(mount)))
      .map(({ point }) => `the mount ${point} leads to the machine`),
    ...PRIVATE_DIRECTORIES.filter((path) => !mounts.some(({ point }) => point === path)).map(
      (path) => `${path} is not private`,
    ),
    ...KERNEL_SETTINGS.filter(isWritable).map((path) => `${path} is writable`),
  ];
}
