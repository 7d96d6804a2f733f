// A machine on which real services can be installed. What it writes below /etc, /var, /srv, /mnt and /run stays
// private, and survives a power cut. It has an eth0 for clients. Needs "namespaces" and "overlays".

import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { type Command, WAIT_MS } from "../command.ts";
import { type Environment, Machine, type Machines } from "../machine.ts";

/**
 * `$1`: an empty directory for the private layers. The list of nodes stays shared: fencing needs it to find a service
 * whose node has ended.
 */
const PRIVATE_DIRECTORIES = `mount -t tmpfs layers "$1"
for name in etc var srv mnt; do
  mkdir "$1/$name" "$1/$name.work"
  mount -t overlay -o "lowerdir=/$name,upperdir=$1/$name,workdir=$1/$name.work" overlay "/$name"
done
mkdir -p -m 700 /run/systole-nodes "$1/nodes"
mount --bind /run/systole-nodes "$1/nodes"
mount -t tmpfs -o mode=755 run /run
mkdir /run/systole-nodes
mount --bind "$1/nodes" /run/systole-nodes`;

export const overlayMachines: Machines = (node, network) => new OverlayMachine(node, network);

class OverlayMachine extends Machine {
  /** Keeps the mount namespace alive while the machine is off. */
  #holder: ChildProcess | undefined;
  #isOff = false;

  override async prepare(): Promise<void> {
    this.network?.addServiceLink(this.node.id);
    const layers = join(this.node.directory, "layers");
    mkdirSync(layers);

    const script = `${PRIVATE_DIRECTORIES}\necho ready\nexec cat`;
    const [program = "", ...words] = [...this.enterNetwork(), "unshare", "--mount", "sh", "-ec", script, "sh", layers];
    const holder = spawn(program, words, { stdio: ["pipe", "pipe", "inherit"] });
    this.#holder = holder;
    await once(holder.stdout, "data", { signal: AbortSignal.timeout(WAIT_MS) });
  }

  override enter(): Command {
    return ["nsenter", "--target", `${this.#holder?.pid}`, "--mount", "--net", "--wd=/", "--"];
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
