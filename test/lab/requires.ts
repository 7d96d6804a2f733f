// Checks what a test needs from this machine, and gives the reason to skip it.

import { existsSync, readFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { allowed } from "./command.ts";

type SharedPath = `../shared/${string}`;
/** Debian packages, by the name of a program or the absolute path of a file. */
type Packages = Readonly<Record<string, string>>;
type Capability = keyof typeof CAPABILITIES;

export type Requirement = Capability | SharedPath | Packages;

const PIDS_V1 = "/sys/fs/cgroup/pids";
const OVERLAY =
  "mkdir /mnt/upper /mnt/work; mount -t overlay -o lowerdir=/etc,upperdir=/mnt/upper,workdir=/mnt/work lab /etc";

const CAPABILITIES = {
  root: { description: "root", probe: () => process.getuid?.() === 0 },
  namespaces: {
    description: "the right to make namespaces, mounts and bridges (root; Debian: iproute2)",
    probe: () => worksInNamespaces("ip link add name probe type bridge"),
  },
  overlays: { description: "the right to mount overlay file systems (root)", probe: () => worksInNamespaces(OVERLAY) },
  cgroups: {
    description: "the right to make cgroups of version 2 (root)",
    probe: () => mayCreateCgroupIn(cgroupRoot()),
  },
  "task limits": {
    description: "the right to make cgroups with the controller pids (root, and that controller enabled)",
    probe: () => mayCreateCgroupIn(pidsRoot()),
  },
  "loop devices": { description: "loop devices (root)", probe: () => allowed("losetup", "--find") },
} as const;

/** A probe starts processes, so each runs only once. */
const probed = new Map<Capability, boolean>();

/** The value for a test's `skip` option: everything that is missing, or false. */
export function requires(...requirements: readonly Requirement[]): string | false {
  const missing = new Set(requirements.flatMap(missingParts));
  return missing.size > 0 && `missing: ${[...missing].join(", ")}`;
}

/** The absolute path of a file beside the checkout. */
export function sharedPath(path: SharedPath): string {
  return join(import.meta.dirname, "../..", path);
}

/** The mount point of cgroups of version 2. */
export function cgroupRoot(): string | undefined {
  if (process.platform !== "linux") return undefined;
  const mounts = readFileSync("/proc/self/mountinfo", "utf8").split("\n");
  return mounts.find((line) => line.includes(" - cgroup2 "))?.split(" ")[4];
}

/** The directory below which a new cgroup has the controller `pids`, in either version of cgroups. */
export function pidsRoot(): string | undefined {
  if (existsSync(join(PIDS_V1, "cgroup.procs"))) return PIDS_V1;

  const root = cgroupRoot();
  const isEnabled = root !== undefined && /\bpids\b/.test(readFileSync(join(root, "cgroup.subtree_control"), "utf8"));
  return isEnabled ? root : undefined;
}

function mayCreateCgroupIn(root: string | undefined): boolean {
  return root !== undefined && allowed("sh", "-c", 'rmdir "$(mktemp -d -p "$0")"', root);
}

function missingParts(requirement: Requirement): string[] {
  if (typeof requirement === "object") {
    const absent = Object.entries(requirement).filter(([program]) => !isInstalled(program));
    return absent.map(([program, debianPackage]) => `${program} (Debian: ${debianPackage})`);
  }
  if (!isCapability(requirement)) return existsSync(sharedPath(requirement)) ? [] : [requirement];

  const { description, probe } = CAPABILITIES[requirement];
  if (!probed.has(requirement)) probed.set(requirement, probe());
  return probed.get(requirement) ? [] : [description];
}

function isCapability(name: string): name is Capability {
  return Object.hasOwn(CAPABILITIES, name);
}

function isInstalled(program: string): boolean {
  return (process.env["PATH"] ?? "").split(":").some((directory) => existsSync(resolve(directory, program)));
}

function worksInNamespaces(script: string): boolean {
  const namespaces = ["--net", "--pid", "--fork", "--mount-proc"];
  return allowed("unshare", ...namespaces, "sh", "-ec", `mount -t tmpfs lab /mnt; ${script}`);
}
