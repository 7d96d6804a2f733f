// A real Pacemaker cluster on machines with a real systemd, as an administrator has it before a migration. Systole is
// installed, and not set up.

import { randomBytes } from "node:crypto";
import { chmodSync, mkdirSync, readFileSync, rmSync, watch, writeFileSync } from "node:fs";
import { join } from "node:path";
import { eventually } from "../../eventually.ts";
import { Cluster, PROGRAM, pairs } from "../../lab/cluster.ts";
import { attempt, type Command, type CommandResult, outputOf, runSync } from "../../lab/command.ts";
import { POWER_MARKER } from "../../lab/machine.ts";
import { SYSTEMD, type SystemdMachine, systemdHosts, UNIT } from "../../lab/machines/systemd.ts";
import { LINKS } from "../../lab/network.ts";
import type { Requirement } from "../../lab/requires.ts";
import { FakeWatchdog } from "../../process/watchdog-fake.ts";
import type { Scope } from "../../scope.ts";

export const PACEMAKER: readonly Requirement[] = [
  ...SYSTEMD,
  "overlays",
  { corosync: "corosync", pacemakerd: "pacemaker" },
];

/** Of the fence device, which fails without it. */
export const PASSWORD = "open-sesame";
export const WATCHDOG_SECONDS = 10;

/** A node of a busy machine may be silent for seconds. */
const TOKEN_MS = 6_000;

/** A migration waits for several starts and elections. */
const COMMAND_TIMEOUT_MS = 600_000;

export interface SiteOptions {
  readonly nodes: number;
  /** Real sbd feeds a simulated watchdog. */
  readonly hasSbd?: boolean;
  readonly hasSsh?: boolean;
  /** The daemons have no units, and are started by hand. */
  readonly isPlain?: boolean;
  /** Runs on each machine before Pacemaker starts. */
  readonly setUp?: string;
}

export class Site {
  readonly cluster: Cluster<SystemdMachine>;
  readonly names: readonly string[];
  /** With `hasSsh`, it logs in on the other machines. */
  readonly ssh: string;
  readonly #options: SiteOptions;
  readonly #watchdogs = new Map<string, FakeWatchdog>();

  constructor(cluster: Cluster<SystemdMachine>, options: SiteOptions) {
    this.cluster = cluster;
    this.#options = options;
    this.names = cluster.nodes.map(({ name }) => name);
    const settings = [
      "BatchMode=yes",
      "IdentitiesOnly=yes",
      "StrictHostKeyChecking=no",
      "UserKnownHostsFile=/dev/null",
    ];
    this.ssh = `ssh -F /dev/null -i ${cluster.directory}/id ${settings.map((option) => `-o ${option}`).join(" ")}`;
  }

  /** Resolves when Pacemaker has all nodes online. */
  static async start(scope: Scope, options: SiteOptions): Promise<Site> {
    const cluster = await Cluster.create(scope, { nodes: options.nodes, networks: true, machines: systemdHosts });
    const site = new Site(cluster, options);
    chmodSync(cluster.directory, 0o755);
    writeFileSync(join(cluster.directory, "authkey"), randomBytes(256));
    site.#servePower(scope);
    if (options.hasSsh) runSync(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", join(cluster.directory, "id")]);

    await Promise.all(site.names.map((name) => site.#install(scope, name)));
    await site.until("n1", "crm_mon -1", new RegExp(`Online: \\[ ${site.names.join(" ")} \\]`));
    return site;
  }

  /** The machines whose watchdog has expired. */
  get reset(): string[] {
    return this.names.filter((name) => this.#watchdogs.get(name)?.resetMs !== undefined);
  }

  /** The prefix that runs a command on a machine, or on the "client". */
  enter(place: string): Command {
    if (place === "client") return this.cluster.enter("client");
    const node = this.cluster.node(place);
    // The mark makes the command's processes part of the machine.
    return [...this.cluster.enter(node), "env", `${POWER_MARKER}=${node.directory}`];
  }

  attempt(place: string, script: string): Promise<CommandResult> {
    const env = { PATH: "/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", NO_COLOR: "1" };
    return attempt([...this.enter(place), "bash", "-euo", "pipefail", "-c", script], {
      env,
      timeout: COMMAND_TIMEOUT_MS,
    });
  }

  async sh(place: string, script: string): Promise<string> {
    return outputOf(await this.attempt(place, script), `${place}: ${script}`);
  }

  /** Resolves with the results in the order of the nodes. */
  everywhere(script: string): Promise<string[]> {
    return Promise.all(this.names.map((name) => this.sh(name, script)));
  }

  async until(place: string, script: string, pattern: RegExp): Promise<RegExpExecArray> {
    let last = "";
    const match = async () => {
      const { out, err } = await this.attempt(place, script);
      last = out + err;
      return pattern.exec(out);
    };
    return eventually(match, `${script} on ${place} shows ${pattern}`, { state: () => last });
  }

  /** Adds to Pacemaker's configuration. */
  async configure(properties: Record<string, string>, resources: string, constraints = ""): Promise<void> {
    const options = `<cluster_property_set id="cib-bootstrap-options">${pairs("option", properties)}</cluster_property_set>`;
    const sections = `<crm_config>${options}</crm_config><resources>${resources}</resources><constraints>${constraints}</constraints>`;
    const file = join(this.cluster.directory, "configuration.xml");
    writeFileSync(file, `<configuration>${sections}</configuration>`);
    await this.sh("n1", `cibadmin --modify --scope configuration --xml-file ${file}`);
  }

  /** Makes every call of the fence agent fail, or work again. */
  breakSwitch(isBroken: boolean): void {
    if (isBroken) writeFileSync(this.#powerFile("broken"), "");
    else rmSync(this.#powerFile("broken"));
  }

  async powerOff(name: string): Promise<void> {
    await this.cluster.powerOff(this.cluster.node(name));
    writeFileSync(this.#powerFile(name), "off");
  }

  async boot(name: string): Promise<void> {
    const machine = this.cluster.machine(this.cluster.node(name));
    writeFileSync(this.#powerFile(name), "on");
    machine.start([]);

    const isUp = async () => (await this.attempt(name, "test -S /run/systemd/private")).code === 0;
    await eventually(() => isUp().catch(() => false), `${name} boots`, { state: () => machine.log() });
  }

  async #install(scope: Scope, name: string): Promise<void> {
    const { hasSbd = false, hasSsh = false, isPlain = false, setUp = "" } = this.#options;
    const node = this.cluster.node(name);
    const machine = this.cluster.machine(node);
    const units = isPlain ? [] : ["corosync", "pacemaker", ...(hasSbd ? ["sbd"] : [])];
    for (const unit of units)
      machine.unit(`${unit}.service`, readFileSync(`/lib/systemd/system/${unit}.service`, "utf8"));
    if (!isPlain) machine.unit("systole.service", UNIT.replace("ExecStart=", "ExecStart=/usr/local/bin/"));
    await this.boot(name);

    const watchdog = hasSbd ? new FakeWatchdog(this.cluster, node, WATCHDOG_SECONDS * 1_000) : undefined;
    if (watchdog !== undefined) this.#watchdogs.set(name, watchdog);
    scope.after(() => watchdog?.close());

    const files = {
      "/etc/hostname": name,
      "/etc/hosts": [
        "127.0.0.1 localhost",
        ...this.cluster.nodes.map((one) => `${LINKS[0]}${one.id} ${one.name}`),
      ].join("\n"),
      "/etc/corosync/corosync.conf": corosyncConf(this.names),
      "/etc/default/sbd": watchdog === undefined ? "" : sbdSettings(watchdog.path),
      "/usr/local/bin/systole": `#!/bin/sh\nexec ${process.execPath} ${PROGRAM} "$@"`,
      "/usr/sbin/fence_switch": fenceAgent(join(this.cluster.directory, "power")),
    };
    const start = isPlain
      ? "corosync; setsid -f pacemakerd </dev/null >/dev/null 2>&1"
      : `systemctl enable ${units.join(" ")}; systemctl start pacemaker`;
    const script = [
      ...Object.entries(files).map(([path, text]) => `cat > ${path} <<'END'\n${text}\nEND`),
      "chmod 755 /usr/local/bin/systole /usr/sbin/fence_switch",
      `[ -e /usr/bin/node ] || ln -s ${process.execPath} /usr/bin/node`,
      `install -m 400 ${this.cluster.directory}/authkey /etc/corosync/authkey`,
      "rm -rf /var/lib/pacemaker/cib/* /var/lib/corosync/* /etc/systole /var/lib/systole /run/systole-started",
      "mkdir -p /run/resource-agents /run/lock",
      `hostname ${name}`,
      hasSsh ? sshServer(join(this.cluster.directory, "id")) : "",
      setUp,
      start,
    ];
    await this.sh(name, script.join("\n"));
  }

  #powerFile(name: string): string {
    return join(this.cluster.directory, "power", name);
  }

  /** Carries out the requests of the fence agent. A machine stays off. */
  #servePower(scope: Scope): void {
    const directory = join(this.cluster.directory, "power");
    mkdirSync(directory);
    const watcher = watch(directory, (_, file) => {
      const name = this.names.find((one) => file === `${one}.off`);
      if (name !== undefined) void this.powerOff(name);
    });
    scope.after(() => watcher.close());
  }
}

export function primitive(
  id: string,
  agent: string,
  parameters: Record<string, string>,
  monitors = monitor(id),
): string {
  const [provider, type] = agent.split(":");
  const kind = provider === "stonith" ? `class="stonith"` : `class="ocf" provider="${provider}"`;
  const set = `<instance_attributes id="${id}-parameters">${pairs(id, parameters)}</instance_attributes>`;
  return `<primitive id="${id}" ${kind} type="${type}">${set}<operations>${monitors}</operations></primitive>`;
}

export function monitor(id: string, seconds = 60, role?: string): string {
  const only = role === undefined ? "" : ` role="${role}"`;
  return `<op id="${id}-monitor-${seconds}" name="monitor" interval="${seconds}s" timeout="60s"${only}/>`;
}

/** One key serves for the machines and for root. */
function sshServer(key: string): string {
  const options = [`AuthorizedKeysFile=${key}.pub`, "StrictModes=no", "PasswordAuthentication=no", "PermitUserRC=no"];
  return `mkdir -p /run/sshd; /usr/sbin/sshd -f /dev/null -h ${key} ${options.map((option) => `-o ${option}`).join(" ")}`;
}

function corosyncConf(names: readonly string[]): string {
  const nodes = names.flatMap((name, at) => [
    "node {",
    `name: ${name}`,
    `nodeid: ${at + 1}`,
    `ring0_addr: ${LINKS[0]}${at + 1}`,
    "}",
  ]);
  return [
    ...[
      "totem {",
      "version: 2",
      "cluster_name: site",
      `token: ${TOKEN_MS}`,
      "crypto_cipher: aes256",
      "crypto_hash: sha256",
      "}",
    ],
    ...["quorum {", "provider: corosync_votequorum", `two_node: ${Number(names.length === 2)}`, "}"],
    ...["system {", "sched_rr: no", "move_to_root_cgroup: no", "}"],
    ...["logging {", "to_syslog: no", "to_logfile: yes", "logfile: /var/log/corosync/corosync.log", "}"],
    ...["nodelist {", ...nodes, "}"],
  ].join("\n");
}

/** -T: the timeout of a pipe cannot be set. -R: no real-time priority. */
function sbdSettings(device: string): string {
  const settings = {
    SBD_WATCHDOG_DEV: device,
    SBD_WATCHDOG_TIMEOUT: WATCHDOG_SECONDS,
    SBD_TIMEOUT_ACTION: "noflush,reboot",
    SBD_MOVE_TO_ROOT_CGROUP: "no",
    SBD_SYNC_RESOURCE_STARTUP: "yes",
    SBD_OPTS: '"-T -R"',
  };
  return Object.entries(settings)
    .map((entry) => entry.join("="))
    .join("\n");
}

function fenceAgent(directory: string): string {
  const parameters = ["action", "port", "password"].map(
    (name) => `<parameter name="${name}"><content type="string"/></parameter>`,
  );
  const actions = ["on", "off", "reboot", "status", "monitor", "metadata"].map((name) => `<action name="${name}"/>`);
  return `#!/bin/bash
action=\${2:-} port= password=
[[ -n $action ]] || while IFS='=' read -r name value || [[ -n $name ]]; do
  case $name in action | port | password) declare "$name=$value" ;; esac
done
if [[ $action == metadata ]]; then
  echo '<resource-agent name="fence_switch" shortdesc="switch"><parameters>${parameters.join("")}</parameters><actions>${actions.join("")}</actions></resource-agent>'
  exit
fi
[[ $password == ${PASSWORD} ]] || { echo "Wrong password" >&2; exit 1; }
[[ ! -e ${directory}/broken ]] || { echo "No answer" >&2; exit 1; }
case $action in
  off | reboot) touch ${directory}/$port.off; until grep -q off ${directory}/$port; do sleep 0.1; done ;;
  status) if grep -q off ${directory}/$port; then echo "Status: OFF"; exit 2; else echo "Status: ON"; fi ;;
esac`;
}
