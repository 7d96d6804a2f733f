// Test machines with a real systemd as PID 1 of private namespaces, with their own cgroup tree, units, /run and /dev. They are isolated from the host's
// systemd, if any. Systole runs inside under the project's unit file.

import { execFileSync, spawnSync } from "node:child_process";
import { existsSync, mkdirSync, readdirSync, readFileSync, rmdirSync, symlinkSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { ROOT } from "../docs/pages.ts";
import { eventually } from "../eventually.ts";
import type { ClusterNode } from "../lab/cluster.ts";

const SYSTEMD = "/lib/systemd/systemd";
/** Targets that systemd itself requires. */
const TARGETS = ["sysinit", "basic", "shutdown", "network-online", "multi-user"];

/** `ip netns exec` mounts another /sys, with or without the cgroups. */
const MOUNT_CGROUPS = `{ umount -R /sys/fs/cgroup 2>/dev/null || true; } && mount -t cgroup2 cgroup2 /sys/fs/cgroup`;

/** Joins its cgroup first, which becomes the root of the machine's cgroup namespace. */
const OUTSIDE = `${MOUNT_CGROUPS} && echo $$ > "/sys/fs/cgroup/$0/cgroup.procs" && exec "$@"`;

/**
 * Mounts private copies of the files that systemd would change; with "layers", all changes to programs, /etc and /var are private. Then starts systemd,
 * which may neither set the clock nor reboot the host.
 */
const INSIDE = `set -e
own="$0"
mount -t proc proc /proc
mount -t tmpfs tmpfs /run
${MOUNT_CGROUPS}
mount -t tmpfs tmpfs "$own/dev"
for device in null zero full random urandom tty; do
  touch "$own/dev/$device"
  mount --bind "/dev/$device" "$own/dev/$device"
done
mkdir "$own/dev/shm"
touch "$own/dev/console"
mount --bind "$own/console" "$own/dev/console"
mount --rbind "$own/dev" /dev
if [ "$1" = layers ]; then
  for folder in usr etc var; do
    mkdir -p "$own/layers/$folder/upper" "$own/layers/$folder/work"
    mount -t overlay overlay -o "lowerdir=/$folder,upperdir=$own/layers/$folder/upper,workdir=$own/layers/$folder/work" "/$folder"
  done
else
  mount --bind /etc /etc
  mount -o remount,ro,bind /etc
fi
mount --bind /proc/sys /proc/sys
mount -o remount,ro,bind /proc/sys
export container=systole-test SYSTEMD_UNIT_PATH="/run/systemd/system:$own/units"
export SYSTEMD_GENERATOR_PATH="$own/none" SYSTEMD_ENVIRONMENT_GENERATOR_PATH="$own/none"
exec setpriv --bounding-set -sys_time,-sys_boot,-sys_module,-sys_rawio ${SYSTEMD} --system --unit=multi-user.target --log-target=console`;

/** The cgroup v2 mount point, or undefined. */
function cgroups(): string | undefined {
  const mounts = readFileSync("/proc/self/mountinfo", "utf8").split("\n");
  return mounts.find((line) => line.includes(" - cgroup2 "))?.split(" ")[4];
}

/** The reason why such machines are unavailable, or undefined. */
export function systemdMissing(): string | undefined {
  if (spawnSync(SYSTEMD, ["--version"], { stdio: "ignore" }).status !== 0) return "missing: systemd (Debian: systemd)";
  const root = cgroups();
  if (root === undefined) return "not on this kernel: cgroups of version 2";
  const own = join(root, `systole-try-${process.pid}`);
  try {
    mkdirSync(own);
    rmdirSync(own);
    return undefined;
  } catch {
    return "missing: the right to make cgroups (root)";
  }
}

/** The machines of one cluster. */
export class SystemdMachines {
  readonly #cgroups = new Map<string, string>();
  readonly #unitOf: (node: ClusterNode) => string | undefined;

  /** `unitOf`: the text of a node's unit. Where there is none, a package that the test installs has to bring it. */
  constructor(unitOf: (node: ClusterNode) => string | undefined = () => UNIT) {
    this.#unitOf = unitOf;
  }

  /** For the `machines` option of a test cluster. */
  readonly command = (node: ClusterNode, command: readonly string[]): readonly string[] => {
    const own = this.#directory(node);
    const path = join(cgroups() ?? "", `systole-${process.pid}-${node.name}`);
    mkdirSync(path, { recursive: true });
    this.#cgroups.set(node.name, path);
    mkdirSync(join(own, "dev"), { recursive: true });
    writeFileSync(join(own, "console"), "");
    for (const target of TARGETS) this.unit(node, `${target}.target`, "[Unit]\nDefaultDependencies=no\n");
    const unit = this.#unitOf(node);
    if (unit === undefined) {
      this.unit(node, "systole.service.d/test.conf", `[Service]\n${testSettings(node)}\n`);
      symlinkSync("/usr/lib/systemd/system/systole.service", join(own, "units", "systole.service"));
    } else {
      this.unit(node, "systole.service", nodeUnit(unit, node, command));
      mkdirSync(join(own, "units", "multi-user.target.wants"), { recursive: true });
      const enabled = join(own, "units", "multi-user.target.wants", "systole.service");
      if (!existsSync(enabled)) symlinkSync("../systole.service", enabled);
    }
    const spaces = ["--cgroup", "--pid", "--mount", "--ipc", "--uts", "--propagation", "private"];
    const enter = ["unshare", ...spaces, "--fork", "--kill-child=SIGKILL"];
    return [
      "unshare",
      "--mount",
      "--propagation",
      "private",
      "sh",
      "-c",
      OUTSIDE,
      basename(path),
      ...enter,
      "sh",
      "-c",
      INSIDE,
      own,
      unit === undefined ? "layers" : "",
    ];
  };

  /** Writes a unit of that machine, or a drop-in. Before the machine starts, or with `daemon-reload` afterwards. */
  unit(node: ClusterNode, name: string, text: string): void {
    const path = join(this.#directory(node), "units", name);
    mkdirSync(join(path, ".."), { recursive: true });
    writeFileSync(path, text);
  }

  /** Runs a program on the machine and returns its output. */
  run(node: ClusterNode, program: string, ...words: readonly string[]): string {
    const [first = ""] = readFileSync(
      join(this.#cgroups.get(node.name) ?? "", "init.scope", "cgroup.procs"),
      "utf8",
    ).split("\n");
    const enter = ["--target", first, "--mount", "--pid", "--ipc", "--uts", "--cgroup", "--net"];
    return execFileSync("nsenter", [...enter, program, ...words], { encoding: "utf8", timeout: 300_000 }).trim();
  }

  /** Removes the cgroups of machines that were killed, as soon as the last process of each is gone. */
  async remove(): Promise<void> {
    for (const path of this.#cgroups.values()) {
      await eventually(() => !isPopulated(path), `${path} is empty`);
      removeTree(path);
    }
  }

  #directory(node: ClusterNode): string {
    return join(node.directory, "machine");
  }
}

/** The shipped unit file. */
export const UNIT = readFileSync(join(ROOT, "runtime/packaging/systole.service"), "utf8");

/** A unit with this node's command. */
function nodeUnit(text: string, node: ClusterNode, command: readonly string[]): string {
  return text.replace(/^ExecStart=.*$/m, `ExecStart=${command.join(" ")}\n${testSettings(node)}`);
}

/** Unit settings for the log path and for the mark that identifies the node's processes. */
function testSettings({ logPath }: ClusterNode): string {
  const output = `StandardOutput=append:${logPath}\nStandardError=append:${logPath}`;
  return `${output}\nPassEnvironment=SYSTOLE_POWER_DOMAIN TMPDIR PATH`;
}

function isPopulated(path: string): boolean {
  return readFileSync(join(path, "cgroup.events"), "utf8").includes("populated 1");
}

/** The files in there belong to the kernel. */
function removeTree(path: string): void {
  for (const entry of readdirSync(path, { withFileTypes: true }))
    if (entry.isDirectory()) removeTree(join(path, entry.name));
  rmdirSync(path);
}
