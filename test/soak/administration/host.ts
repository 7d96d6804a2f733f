// One Debian server: a machine of the lab with Debian's own units and packages, its administrator's shell, and its
// process table.

import { existsSync, mkdirSync, readdirSync, readFileSync, statSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { findProcesses } from "../../../runtime/os/processes/find.ts";
import { procText } from "../../../runtime/os/processes/proc.ts";
import { eventually } from "../../eventually.ts";
import { type Cluster, PROGRAM } from "../../lab/cluster.ts";
import { attempt, type CommandResult, outputOf } from "../../lab/command.ts";
import { type SystemdMachine, UNIT } from "../../lab/machines/systemd.ts";
import { ROOT } from "../../runner/suites.ts";
import { PACKAGE_DIRECTORY } from "./packages.ts";
import { dropIn, type Service, unitsOf } from "./services.ts";

const DEBIAN_UNITS = "/lib/systemd/system";
const GENERATORS = ["postfix-instance-generator", "postgresql-generator"];
/** Debian's other units of the boot would act on the host's kernel and devices. */
const BOOT_UNITS = /^(dbus\.|systemd-journald(\.|-dev-log))/;

/** Installing all packages takes minutes on a busy machine. */
const SCRIPT_TIMEOUT_MS = 600_000;

const PROGRAMS = {
  reinstall: `exec dpkg --install --force-confold ${PACKAGE_DIRECTORY}/"$1"_*.deb`,
  // A simple unit is active before its daemon runs.
  "kill-daemon": 'for _ in $(seq 25); do pkill -KILL --parent 1 --exact "$1" && exit; sleep 0.2; done; exit 1',
  // Keeps a unit in its start or stop, once, until the file is removed.
  hold: 'mv "/run/$1.armed" "/run/$1.held" 2>/dev/null || exit 0\nwhile [ -e "/run/$1.held" ]; do sleep 0.2; done',
};

export class Host {
  readonly name: string;
  readonly machine: SystemdMachine;
  readonly #cluster: Cluster<SystemdMachine>;

  constructor(cluster: Cluster<SystemdMachine>, machine: SystemdMachine) {
    this.name = machine.node.name;
    this.machine = machine;
    this.#cluster = cluster;

    const command = `ExecStart=${process.execPath} ${PROGRAM} node ${machine.node.configPath}`;
    machine.unit("systole.service", UNIT.replace(/^ExecStart=.*$/m, command));

    // An empty file masks a dependency or a unit.
    for (const directory of readdirSync(DEBIAN_UNITS).filter((entry) => entry.endsWith(".target.wants"))) {
      const masked = readdirSync(join(DEBIAN_UNITS, directory)).filter((unit) => !BOOT_UNITS.test(unit));
      for (const unit of masked) machine.unit(`${directory}/${unit}`, "");
    }
    machine.unit("systemd-journald-audit.socket", "");

    mkdirSync(this.#generators);
    for (const name of GENERATORS) symlinkSync(`${DEBIAN_UNITS}-generators/${name}`, join(this.#generators, name));
  }

  powerOn(): void {
    const { node } = this.machine;
    this.#cluster.networks?.reset(node.id);
    const units = `/run/systemd/generator:${DEBIAN_UNITS}`;
    this.#cluster.start(node, { LAB_UNIT_PATH: units, LAB_GENERATOR_PATH: this.#generators });
  }

  /** Waits for systemd, and then puts the rest of the host's files out of the reach of the packages' scripts. */
  async isolate(): Promise<void> {
    await eventually(() => this.machine.isBooted, `${this.name} boots`);
    const kept = [this.#cluster.directory, ROOT, dirname(PROGRAM), process.execPath, PACKAGE_DIRECTORY];
    await this.sh(`mount -t tmpfs tmp /mnt
      for path in ${kept.filter((path) => path.startsWith("/tmp/")).join(" ")}; do
        [ -d "$path" ] || path=$(dirname "$path")
        mount --mkdir --rbind "$path" "/mnt/\${path#/tmp/}"
      done
      mount --rbind /mnt /tmp
      for path in / /sys /boot /home /opt /root /srv; do
        if mountpoint -q $path; then mount -o remount,ro,bind $path; fi
      done`);
  }

  /** Installs the packages, and disables their services, as the manual says. */
  async install(services: readonly Service[], files: readonly string[]): Promise<void> {
    for (const [name, script] of Object.entries(PROGRAMS)) {
      writeFileSync(this.machine.pathOf(`/usr/local/sbin/${name}`), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
    }

    const units = services.map(unitsOf).join(" ");
    await this.sh(`${this.#systemFiles()}
      hostname -F /etc/hostname
      printf '#!/bin/sh\\nexit 101\\n' | install /dev/stdin /usr/sbin/policy-rc.d
      echo 'postfix postfix/main_mailer_type select Local only' | debconf-set-selections
      if [ -e /usr/sbin/exim4 ]; then dpkg --purge --force-depends exim4 exim4-{base,config,daemon-light}; fi
      dpkg --install --force-confold --skip-same-version --no-triggers ${files.join(" ")}
      rm /usr/sbin/policy-rc.d
      ${services.map(({ configuration }) => configuration).join("\n")}
      ${services.map(holdDropIn).join("\n")}
      systemctl --no-reload disable ${units}
      systemctl daemon-reload
      systemctl stop ${units}`);
  }

  /** What a boot of Debian would do. */
  async startUp(): Promise<void> {
    await this.sh(`systemd-tmpfiles --create --prefix=/run
      mount -t devpts -o newinstance,ptmxmode=666 devpts /dev/pts
      ln -sf pts/ptmx /dev/ptmx
      ip address flush dev eth0 scope global
      mount -a
      systemctl start systemd-journald dbus nftables systemd-networkd systole
      /lib/systemd/systemd-networkd-wait-online --interface eth0`);
  }

  /** Runs a script as the administrator. */
  attempt(script: string): Promise<CommandResult> {
    const env = {
      PATH: "/usr/local/sbin:/usr/sbin:/usr/bin",
      DEBIAN_FRONTEND: "noninteractive",
      LAB_ADMINISTRATOR: this.machine.node.directory,
    };
    const command = [...this.machine.enter(), "bash", "-euo", "pipefail", "-c", script];
    return attempt(command, { env, timeout: SCRIPT_TIMEOUT_MS });
  }

  async sh(script: string): Promise<string> {
    return outputOf(await this.attempt(script), script);
  }

  /** The administrator's `systemctl` processes that wait for a job. */
  async jobWaiters(): Promise<number[]> {
    const processes = await findProcesses({ marker: `LAB_ADMINISTRATOR=${this.machine.node.directory}` });
    const waits = /^[\w/]*systemctl\0(.*\0)?([\w-]*start|stop|reload)\0/;
    return processes.map(({ pid }) => pid).filter((pid) => waits.test(procText(`${pid}/cmdline`) ?? ""));
  }

  /** Identifies the running copy of a service: the pid of its daemon, or the invocation of a timer. */
  async copyOf({ daemon, unit }: Service): Promise<string | undefined> {
    if (!this.machine.isRunning) return undefined;
    if (daemon === undefined) {
      const { out } = await this.attempt(`systemctl is-active -q ${unit}; systemctl show -P InvocationID ${unit}`);
      return out.trim() || undefined;
    }

    const directory = this.#pathOf("/proc")?.replace("/proc/", "");
    const pids = this.#list("/proc").filter((entry) => /^\d+$/.test(entry));
    const liveChildOfInit = new RegExp(`^\\d+ \\(${daemon}\\) [^Z] 1 `);
    return pids.find((pid) => liveChildOfInit.test(procText(`${directory}/${pid}/stat`) ?? ""));
  }

  /** The time of the latest write in a directory. */
  lastWriteEpochMs(directory: string): number {
    const timeOf = (file: string) => statSync(`${this.#pathOf(directory)}/${file}`, { throwIfNoEntry: false })?.mtimeMs;
    return Math.max(0, ...this.#list(directory).map((file) => timeOf(file) ?? 0));
  }

  has(path: string): boolean {
    return existsSync(this.#pathOf(path) ?? "");
  }

  get #generators(): string {
    return join(this.machine.node.directory, "generators");
  }

  /** A machine can be fenced at any moment. */
  #pathOf(path: string): string | undefined {
    return this.machine.isRunning && this.machine.isBooted ? this.machine.pathOf(path) : undefined;
  }

  #list(directory: string): string[] {
    try {
      return readdirSync(this.#pathOf(directory) ?? "");
    } catch {
      return [];
    }
  }

  /** Without KeepConfiguration, a restart of systemd-networkd removes the virtual IPs. */
  #systemFiles(): string {
    const { id } = this.machine.node;
    const network = `[Match]\nName=eth0\n[Network]\nAddress=192.0.2.${id}/24\nLinkLocalAddressing=no\nKeepConfiguration=static\n`;
    const packaged = (name: string) => readFileSync(join(ROOT, "runtime/packaging/debian", name), "utf8");
    const files = {
      "/etc/hostname": `${this.name}\n`,
      "/etc/hosts": `127.0.0.1 localhost\n127.0.1.1 ${this.name}.test ${this.name}\n`,
      "/etc/fstab": "backups /var/backups tmpfs size=1m 0 0\n",
      "/etc/systemd/network/10-eth0.network": network,
      "/etc/logrotate.d/systole": packaged("logrotate"),
      "/etc/needrestart/conf.d/systole.conf": packaged("needrestart.conf"),
    };
    const write = ([path, text]: [string, string]) => `install -D -m 644 /dev/stdin ${path} <<'END'\n${text}END`;
    return Object.entries(files).map(write).join("\n");
  }
}

/** A timer runs no program of its own, so it cannot be held. */
function holdDropIn({ name, unit, instance, daemon }: Service): string {
  if (daemon === undefined) return "";
  const hold = `+/usr/local/sbin/hold ${name}`;
  return dropIn(instance ?? unit, "hold", "[Service]", `ExecStartPost=${hold}-starting`, `ExecStop=${hold}-stopping`);
}
