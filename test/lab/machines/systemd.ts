// A machine with a real systemd as its first process, and its own cgroup tree, units, /run and /dev. It is isolated
// from the host's systemd, if any. The node runs under the project's unit file.

import { randomUUID } from "node:crypto";
import { existsSync, mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { eventually } from "../../eventually.ts";
import { allowed, type Command, runSync } from "../command.ts";
import { type ClusterNode, type Environment, Machine, type Machines, POWER_MARKER } from "../machine.ts";
import type { Network } from "../network.ts";
import { cgroupRoot, type Requirement } from "../requires.ts";
import { createTaskGroup } from "../task-limits.ts";

const INIT = "/lib/systemd/systemd";

export const SYSTEMD: readonly Requirement[] = ["namespaces", "cgroups", { [INIT]: "systemd" }];

/** The shipped unit file. */
export const UNIT = readFileSync(join(import.meta.dirname, "../../../runtime/packaging/systole.service"), "utf8");

const EARLY = "[Unit]\nDefaultDependencies=no\n";
/** The units of a machine that needs a journal. */
export const JOURNAL_UNITS = {
  "systemd-journald.socket": `${EARLY}[Socket]\nListenStream=/run/systemd/journal/stdout\nListenDatagram=/run/systemd/journal/socket\nPassCredentials=yes\n`,
  "systemd-journald.service": `${EARLY}Requires=systemd-journald.socket\n[Service]\nType=notify\nExecStart=/lib/systemd/systemd-journald\nStandardOutput=null\n`,
};

/** Long enough to install a package on a busy machine. */
const COMMAND_TIMEOUT_MS = 300_000;
const NAMESPACES = ["--cgroup", "--pid", "--mount", "--ipc", "--uts"];
/** Targets that systemd itself requires. */
const TARGETS = ["sysinit", "basic", "shutdown", "network-online", "multi-user"];

/** `ip netns exec` mounts another /sys, with or without the cgroups. */
const MOUNT_CGROUPS = `{ umount -R /sys/fs/cgroup 2>/dev/null || true; } && mount -t cgroup2 cgroup2 /sys/fs/cgroup`;

/** Joins its cgroup first, which becomes the root of the machine's cgroup namespace. */
const OUTSIDE = `${MOUNT_CGROUPS} && echo $$ > "/sys/fs/cgroup/$0/cgroup.procs" && exec "$@"`;

/**
 * Mounts private copies of the files that systemd would change; with "layers", all changes to programs, /etc and /var
 * are private. With a host name, it has a boot id and enabled units of its own. Then starts systemd, which
 * may neither set the clock nor reboot the host. LAB_UNIT_PATH and LAB_GENERATOR_PATH give it further units, and generators.
 */
const INSIDE = `set -e
home="$0"
mount -t proc proc /proc
mount -t tmpfs tmpfs /run
${MOUNT_CGROUPS}
mount -t tmpfs tmpfs "$home/dev"
for device in null zero full random urandom tty; do
  touch "$home/dev/$device"
  mount --bind "/dev/$device" "$home/dev/$device"
done
mkdir "$home/dev/shm"
touch "$home/dev/console"
mount --bind "$home/console" "$home/dev/console"
mount --rbind "$home/dev" /dev
if [ "$1" = layers ]; then
  for name in usr etc var; do
    mkdir -p "$home/layers/$name/upper" "$home/layers/$name/work"
    mount -t overlay overlay -o "lowerdir=/$name,upperdir=$home/layers/$name/upper,workdir=$home/layers/$name/work" "/$name"
  done
else
  mount --bind /etc /etc
  mount -o remount,ro,bind /etc
fi
[ ! -e /proc/sysrq-trigger ] || mount --bind /dev/null /proc/sysrq-trigger
mount --bind /proc/sys /proc/sys
mount -o remount,ro,bind /proc/sys
units="/run/systemd/transient:/run/systemd/system:$home/units"
if [ -n "$2" ]; then
  hostname "$2"
  cat /proc/sys/kernel/random/uuid > "$home/boot-id"
  mount --bind "$home/boot-id" /proc/sys/kernel/random/boot_id
  mkdir -p "$home/enabled"
  mount --bind "$home/enabled" /etc/systemd/system
  units="/etc/systemd/system:$units"
  chmod 1777 /dev/shm
  ln -s /proc/self/fd /dev/fd
fi
export container=systole-test SYSTEMD_UNIT_PATH="$units\${LAB_UNIT_PATH:+:$LAB_UNIT_PATH}"
export SYSTEMD_GENERATOR_PATH="\${LAB_GENERATOR_PATH:-$home/none}" SYSTEMD_ENVIRONMENT_GENERATOR_PATH="$home/none"
exec setpriv --bounding-set -sys_time,-sys_boot,-sys_module,-sys_rawio ${INIT} --system --unit=multi-user.target --log-target=console`;

/** `unitOf`: the text of a node's unit. Where there is none, a package that the test installs has to bring it. */
export function systemdMachines(
  unitOf: (node: ClusterNode) => string | undefined = () => UNIT,
): Machines<SystemdMachine> {
  return (node, network) => new SystemdMachine(node, network, unitOf(node));
}

/**
 * Machines that a test sets up as an administrator would. Each has a host name, a boot id, private /usr, /etc and /var,
 * and an eth0 for clients. It has only the units that the test gives it, and boots those that were enabled.
 */
export const systemdHosts: Machines<SystemdMachine> = (node, network) => new SystemdHost(node, network, undefined);

export class SystemdMachine extends Machine {
  readonly #cgroup = join(cgroupRoot() ?? "", `systole-${randomUUID()}`);
  readonly #directory = join(this.node.directory, "machine");
  readonly #nodeUnit: string | undefined;

  constructor(node: ClusterNode, network: Network | undefined, nodeUnit: string | undefined) {
    super(node, network);
    this.#nodeUnit = nodeUnit;
  }

  override enter(): Command {
    return ["nsenter", "--target", this.#initPid(), "--net", ...NAMESPACES];
  }

  /** Whether its systemd accepts commands. */
  get isBooted(): boolean {
    return existsSync(join(this.#cgroup, "init.scope")) && existsSync(this.pathOf("/run/systemd/private"));
  }

  /** Where the test finds a file of this machine, until its next boot. */
  pathOf(path: string): string {
    return `/proc/${this.#initPid()}/root${path}`;
  }

  override start(daemon: Command, environment: Environment = {}): void {
    mkdirSync(this.#cgroup, { recursive: true });
    mkdirSync(join(this.#directory, "dev"), { recursive: true });
    writeFileSync(join(this.#directory, "console"), "");
    for (const target of TARGETS) this.unit(`${target}.target`, "[Unit]\nDefaultDependencies=no\n");
    this.#configureNodeUnit();
    this.installNodeUnit(daemon);

    const outside = ["unshare", "--mount", "sh", "-c", OUTSIDE, basename(this.#cgroup)];
    const inside = ["unshare", ...NAMESPACES, "--fork", "--kill-child", "sh", "-c", INSIDE, this.#directory];
    const layers = this.#nodeUnit === undefined ? "layers" : "";
    this.launch([...this.enterNetwork(), ...outside, ...inside, layers, this.hostName], environment);
  }

  /** Writes a unit or a drop-in: before the machine starts, or with `daemon-reload` afterwards. */
  unit(name: string, text: string): void {
    writeFileSync(this.#unitPath(name), text);
  }

  /** Runs a command that must succeed, and returns its output. */
  run(...command: Command): string {
    return runSync([...this.enter(), ...command], { timeout: COMMAND_TIMEOUT_MS }).trim();
  }

  /** Makes each fork on the machine fail with EAGAIN. Returns the function that lifts the limit. */
  forbidNewTasks(): () => void {
    const own = join(this.#cgroup, "pids.max");
    if (existsSync(own)) {
      writeFileSync(own, "1");
      return () => writeFileSync(own, "max");
    }

    // The controller belongs to cgroups of version 1. A process may end while it is listed.
    const list = 'find "$0" -name cgroup.procs -exec cat {} + 2>/dev/null || true';
    const group = createTaskGroup(runSync(["sh", "-c", list, this.#cgroup]).match(/\d+/g) ?? []);
    writeFileSync(group.limitFile, "1");
    return group.dissolve;
  }

  override async dispose(): Promise<void> {
    await super.dispose();
    const events = join(this.#cgroup, "cgroup.events");
    if (!existsSync(events)) return;
    await eventually(() => readFileSync(events, "utf8").includes("populated 0"), `${this.#cgroup} is empty`);
    runSync(["find", this.#cgroup, "-type", "d", "-delete"]);
  }

  /** Powers the machine off, and deletes all that it has stored. */
  async erase(): Promise<void> {
    await this.dispose();
    rmSync(this.#directory, { recursive: true });
  }

  /** Empty for a machine without a name of its own. */
  protected get hostName(): string {
    return "";
  }

  #initPid(): string {
    return readFileSync(join(this.#cgroup, "init.scope/cgroup.procs"), "utf8").split("\n")[0] ?? "";
  }

  #configureNodeUnit(): void {
    const log = `append:${this.node.logPath}`;
    const settings = [`StandardOutput=${log}`, `StandardError=${log}`, `PassEnvironment=${POWER_MARKER} TMPDIR PATH`];
    // systemd does not start a unit whose priority it cannot grant.
    if (!allowed("chrt", "--rr", "1", "true")) settings.push("CPUSchedulingPolicy=");
    this.unit("systole.service.d/test.conf", `[Service]\n${settings.join("\n")}\n`);
  }

  protected installNodeUnit(daemon: Command): void {
    if (this.#nodeUnit === undefined) {
      symlinkSync("/usr/lib/systemd/system/systole.service", this.#unitPath("systole.service"));
      return;
    }
    this.unit("systole.service", this.#nodeUnit.replace(/^ExecStart=.*$/m, `ExecStart=${daemon.join(" ")}`));
    const link = this.#unitPath("multi-user.target.wants/systole.service");
    if (!existsSync(link)) symlinkSync("../systole.service", link);
  }

  #unitPath(name: string): string {
    const path = join(this.#directory, "units", name);
    mkdirSync(dirname(path), { recursive: true });
    return path;
  }
}

class SystemdHost extends SystemdMachine {
  override async prepare(): Promise<void> {
    this.network?.addServiceLink(this.node.id);
  }

  override start(daemon: Command, environment?: Environment): void {
    this.#plug(true);
    super.start(daemon, environment);
  }

  /** The links go first: the kernel would close the connections, and keep answering for a virtual IP. */
  override async powerOff(): Promise<void> {
    this.#plug(false);
    await super.powerOff();
  }

  protected override get hostName(): string {
    return this.node.name;
  }

  protected override installNodeUnit(): void {}

  #plug(isPlugged: boolean): void {
    for (const link of ["service", 0, 1] as const) this.network?.cable(this.node.id, link, isPlugged);
  }
}
