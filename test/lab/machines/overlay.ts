// A machine on which real services can be installed. What it writes below /etc, /var, /srv, /mnt and /run stays
// private, and survives a power cut. It has an eth0 for clients. Needs "namespaces" and "overlays".

import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { type Command, PID_NAMESPACE, WAIT_MS } from "../command.ts";
import { type ClusterNode, type Environment, Machine, type Machines } from "../machine.ts";
import type { Network } from "../network.ts";

/**
 * `$1`: an empty directory for the private layers. The list of nodes stays shared: fencing needs it to find a service
 * whose node has ended. With `redirect_dir`, a directory can be renamed, as on a disk.
 */
const PRIVATE_DIRECTORIES = `mount -t tmpfs layers "$1"
for name in etc var srv mnt; do
  mkdir "$1/$name" "$1/$name.work"
  mount -t overlay -o "redirect_dir=on,lowerdir=/$name,upperdir=$1/$name,workdir=$1/$name.work" overlay "/$name"
done
mkdir -p -m 700 /run/systole-nodes "$1/nodes"
mount --bind /run/systole-nodes "$1/nodes"
mount -t tmpfs -o mode=755 run /run
mkdir /run/systole-nodes
mount --bind "$1/nodes" /run/systole-nodes`;

export const overlayMachines: Machines = (node, network) => new OverlayMachine(node, network);

/**
 * They also have their own host name and process ids, for agents that look for processes. A fence device cannot see
 * into them.
 */
export const hostMachines: Machines = (node, network) => new OverlayMachine(node, network, true);

class OverlayMachine extends Machine {
  readonly #isHost: boolean;
  /** Keeps the mount namespace alive while the machine is off. */
  #holder: ChildProcess | undefined;
  #isOff = false;

  constructor(node: ClusterNode, network: Network | undefined, isHost = false) {
    super(node, network);
    this.#isHost = isHost;
  }

  override async prepare(): Promise<void> {
    this.network?.addServiceLink(this.node.id);
    const layers = join(this.node.directory, "layers");
    mkdirSync(layers);

    // As the first process of a host, the shell stays to reap orphans.
    const idle = this.#isHost ? `hostname ${this.node.name}\necho ready\ncat\nexit` : "echo ready\nexec cat";
    const unshare = this.#isHost ? [...PID_NAMESPACE, "--uts"] : ["unshare", "--mount"];
    const shell = ["sh", "-ec", `${PRIVATE_DIRECTORIES}\n${idle}`, "sh", layers];
    const [program = "", ...words] = [...this.enterNetwork(), ...unshare, ...shell];
    const holder = spawn(program, words, { stdio: ["pipe", "pipe", "inherit"] });
    this.#holder = holder;
    await once(holder.stdout, "data", { signal: AbortSignal.timeout(WAIT_MS) });
  }

  override enter(): Command {
    const pid = this.#holder?.pid;
    const ofHost = this.#isHost ? ["--uts", `--pid=/proc/${pid}/ns/pid_for_children`] : [];
    return ["nsenter", "--target", `${pid}`, "--mount", "--net", ...ofHost, "--wd=/", "--"];
  }

  override start(daemon: Command, environment?: Environment): void {
    if (this.#isOff) this.network?.cable(this.node.id, "service", true);
    this.#isOff = false;
    super.start(daemon, environment);
  }

  /** The link goes first: the kernel would close the clients' connections, and keep answering for a virtual IP. */
  override async powerOff(): Promise<void> {
    this.network?.cable(this.node.id, "service", false);
    this.#isOff = true;
    await super.powerOff();
  }

  override async dispose(): Promise<void> {
    this.#holder?.kill("SIGKILL");
    await super.powerOff();
  }
}
