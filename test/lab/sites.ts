// Clusters of one node behind a real sshd, and a desk that reaches them. Needs namespaces of its own (namespaces.ts):
// it replaces the list of users, and adds a network. Keys and all configuration of ssh are made here.

import { spawn } from "node:child_process";
import { chmodSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { eventually } from "../eventually.ts";
import type { Scope } from "../scope.ts";
import { Cluster, type ClusterNode, PROGRAM } from "./cluster.ts";
import { attempt, type CommandResult, runSync } from "./command.ts";

export const SSH = { "/usr/sbin/sshd": "openssh-server", ssh: "openssh-client" };

/** The password of the user `guest`, who has no role on any node. */
export const PASSWORD = "open sesame";
/** Packets to this address leave on a link, and are never answered. */
const DARK = "192.0.2.99";
/** The hosts without a node. Each has its own PATH, in which `systole` is this script, if any. */
const ODD_HOSTS = { bare: undefined, old: "exit 64" };

export interface Site {
  /** Its name in the configuration of ssh. The cluster is named `HOST-shop`. */
  readonly host: string;
  readonly cluster: Cluster;
  readonly node: ClusterNode;
}

export interface Desk {
  readonly directory: string;
  readonly sites: readonly Site[];
  /** Its PATH has `systole`, and an `ssh` that reads only the configuration of this desk. */
  readonly env: Readonly<Record<string, string>>;
  systole(...words: string[]): Promise<CommandResult>;
}

function addScript(directory: string, name: string, text: string): void {
  mkdirSync(directory, { recursive: true });
  writeFileSync(join(directory, name), `#!/bin/sh\n${text}\n`, { mode: 0o755 });
}

/** The users exist only in this mount namespace. Their shell prints a banner that lacks its last line break. */
function addUsers(directory: string): void {
  addScript(directory, "shell", `printf 'Welcome!\\n{"motd": true}'; exec /bin/sh "$@"`);
  const hash = runSync(["openssl", "passwd", "-6", "-stdin"], { input: PASSWORD }).trim();
  const rest = `:${directory}:${directory}/shell\n`;
  const files = {
    passwd: `root:x:0:0:${rest}guest:x:64001:65534:${rest}sshd:x:64002:65534::/run/sshd:/bin/false\n`,
    shadow: `root:*:19000::::::\nguest:${hash}:19000::::::\n`,
  };
  for (const [name, text] of Object.entries(files)) {
    writeFileSync(join(directory, name), text);
    runSync(["mount", "--bind", join(directory, name), `/etc/${name}`]);
  }
}

function addDarkLink(): void {
  const commands = [
    "link add dark type veth peer name dark-end",
    "address add 192.0.2.1/24 dev dark",
    "link set dark up",
    "link set dark-end up",
    `neighbour add ${DARK} lladdr 02:00:00:00:00:99 dev dark`,
  ];
  runSync(["ip", "-batch", "-"], { input: commands.join("\n") });
}

const addressOf = (index: number): string => `127.50.0.${index + 1}`;

/** `shared-HOST` uses a ControlMaster, `far-HOST` a ProxyJump, and `beyond-dark` the dark host as its jump host. */
function clientConfiguration(directory: string, hosts: readonly string[]): string {
  return `${hosts.map((host, at) => `Host ${host} *-${host}\nHostName ${addressOf(at)}`).join("\n")}
Host dark
HostName ${DARK}
Host shared-*
ControlMaster auto
ControlPersist 60
ControlPath ${directory}/%n
Host far-*
ProxyJump bare
Host beyond-dark
HostName ${DARK}
ProxyJump dark
Host *
IdentityFile ${directory}/user-key
IdentityAgent none
# The default costs far more CPU time, which both ends spend on this machine.
KexAlgorithms curve25519-sha256
HostKeyAlias lab
UserKnownHostsFile ${directory}/known
GlobalKnownHostsFile /dev/null
`;
}

/** One sshd serves all hosts. It tells them apart by the address, and gives each its environment. */
async function startSshd(scope: Scope, directory: string, environments: readonly string[]): Promise<void> {
  const settings = [
    `HostKey ${directory}/host-key`,
    `AuthorizedKeysFile ${directory}/user-key.pub`,
    ...["ListenAddress 0.0.0.0", "PidFile none", "StrictModes no", "MaxStartups 100"],
    ...environments.map((variables, at) => `Match LocalAddress ${addressOf(at)}\nSetEnv ${variables}`),
  ];
  writeFileSync(join(directory, "sshd_config"), settings.join("\n"));
  runSync(["sh", "-ec", "mount -t tmpfs run /run; mount -t tmpfs log /var/log; mkdir /run/sshd"]);

  const sshd = spawn("/usr/sbin/sshd", ["-D", "-e", "-f", join(directory, "sshd_config")]);
  scope.after(() => sshd.kill());
  let log = "";
  sshd.stderr.on("data", (text) => {
    log += text;
  });
  await eventually(() => log.includes("listening"), "sshd listens", { state: () => log });
}

async function startSite(scope: Scope, host: string): Promise<Site> {
  const cluster = await Cluster.create(scope, { nodes: 1, config: { cluster: `${host}-shop` } });
  await cluster.startAll();
  return { host, cluster, node: cluster.node("n1") };
}

/** Starts a site for each name. The hosts `dark`, `bare` and `old` exist as well. */
export async function openDesk(scope: Scope, names: readonly string[]): Promise<Desk> {
  const directory = mkdtempSync(join(tmpdir(), "desk-"));
  scope.after(() => rmSync(directory, { recursive: true, force: true }));
  chmodSync(directory, 0o755);
  const sites: Site[] = [];
  for (const name of names) sites.push(await startSite(scope, name));

  for (const key of ["host-key", "user-key"])
    runSync(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-C", "", "-f", join(directory, key)]);
  writeFileSync(join(directory, "known"), `lab ${readFileSync(join(directory, "host-key.pub"), "utf8")}`);
  writeFileSync(join(directory, "ssh_config"), clientConfiguration(directory, [...names, ...Object.keys(ODD_HOSTS)]));

  const programs = join(directory, "bin");
  addScript(programs, "systole", `exec "${process.execPath}" "${PROGRAM}" "$@"`);
  addScript(programs, "ssh", `exec /usr/bin/ssh -F "${directory}/ssh_config" "$@"`);
  for (const [host, script] of Object.entries(ODD_HOSTS))
    if (script !== undefined) addScript(join(directory, host), "systole", script);

  addUsers(directory);
  addDarkLink();
  await startSshd(scope, directory, [
    ...sites.map(({ node }) => `PATH=${programs} SYSTOLE_SOCKET=${node.socketPath}`),
    ...Object.keys(ODD_HOSTS).map((host) => `PATH=${join(directory, host)}`),
  ]);

  const env = {
    PATH: `${programs}:${process.env["PATH"]}`,
    HOME: directory,
    SHELL: "/bin/sh",
    SYSTOLE_SOCKET: join(directory, "no-node"),
  };
  return { directory, sites, env, systole: (...words) => attempt(["systole", ...words], { env, cwd: directory }) };
}

export function hostFlags(...hosts: readonly string[]): string[] {
  return hosts.flatMap((host) => ["--host", host]);
}
