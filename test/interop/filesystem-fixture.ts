// Fixture with disks, mounts and processes for one filesystem agent scenario. Use it only inside `inNamespaces`.

import { type ChildProcess, execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, mkdtempSync, openSync, readFileSync, rmdirSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

const SIZES = { ext4: "16M", btrfs: "128M", xfs: "320M" } as const;
/** Opens a path without accessing its filesystem. */
const O_PATH = 0o10000000;

/** A scratch directory on tmpfs, and everything created in it. */
export class FilesystemFixture {
  readonly #root = mkdtempSync(join(tmpdir(), "systole-scene-"));
  readonly #children: ChildProcess[] = [];
  readonly #loops: string[] = [];
  readonly #descriptors: number[] = [];

  constructor() {
    // Shared propagation, as under systemd.
    execFileSync("mount", ["--make-shared", "-t", "tmpfs", "scene", this.#root]);
  }

  path(name: string): string {
    return join(this.#root, name);
  }

  /** Runs a script in the scratch directory. */
  sh(script: string): string {
    return execFileSync("sh", ["-ec", script], { cwd: this.#root, encoding: "utf8", stdio: "pipe" }).trim();
  }

  image(name: string, type: keyof typeof SIZES = "ext4"): string {
    this.sh(`truncate --size ${SIZES[type]} ${name}.img; mkfs.${type} -q ${name}.img`);
    return this.path(`${name}.img`);
  }

  /** A block device on an image. */
  attach(image: string): string {
    const device = this.sh(`losetup --find --show ${image}`);
    this.#loops.push(device);
    return device;
  }

  disk(name: string, type: keyof typeof SIZES = "ext4"): string {
    return this.attach(this.image(name, type));
  }

  isMounted(name: string): boolean {
    return readFileSync("/proc/self/mountinfo", "utf8").includes(` ${this.path(name)} `);
  }

  /**
   * Starts a process that runs `script` and then idles. `wrapper`: command prefix for `sh`. Resolves with a liveness
   * check.
   */
  process(script: string, wrapper: readonly string[] = []): Promise<() => boolean> {
    return this.#start([...wrapper, "sh", "-ec", `cd ${this.#root}; ${script}; echo ready; exec sleep 1000`]);
  }

  /** A process with a private copy of all mounts. */
  container(script = "cd /"): Promise<() => boolean> {
    return this.process(script, ["unshare", "--mount", "--propagation", "private"]);
  }

  /** A server that has nothing but its socket in the directory. `name` may be relative to it. */
  listener(directory: string, name: string, wrapper: readonly string[] = []): Promise<() => boolean> {
    const script = `import os, socket, sys, time
os.chdir(sys.argv[1]); s = socket.socket(socket.AF_UNIX); s.bind(sys.argv[2]); s.listen(); os.chdir("/")
print("ready", flush=True); time.sleep(1000)`;
    return this.#start([...wrapper, "python3", "-c", script, this.path(directory), name]);
  }

  /**
   * Mounts `server:/export` from a FUSE server that never responds. As with a hard NFS mount, every access hangs.
   * Resolves with a liveness check for a process that uses it.
   */
  async silentShare(name: string): Promise<() => boolean> {
    this.sh(`mkdir ${name}`);
    const server = openSync("/dev/fuse", "r+");
    this.#descriptors.push(server);
    const options = "fd=3,rootmode=40000,user_id=0,group_id=0";
    const args = ["-i", "-c", "-t", "fuse.silent", "-o", options, "server:/export", this.path(name)];
    execFileSync("mount", args, { stdio: ["ignore", "ignore", "inherit", server] });
    const script = `import os, sys, time; os.open(sys.argv[1], ${O_PATH}); print("ready", flush=True); time.sleep(1000)`;
    return await this.#start(["python3", "-c", script, this.path(name)]);
  }

  async #start([program = "", ...args]: readonly string[]): Promise<() => boolean> {
    const child = spawn(program, args, { cwd: "/", stdio: ["ignore", "pipe", "inherit"] });
    this.#children.push(child);
    await once(child.stdout, "data", { signal: AbortSignal.timeout(30_000) });
    // The state in /proc is current even before the `exit` event has arrived.
    return () =>
      child.exitCode === null &&
      child.signalCode === null &&
      !/\) Z /.test(readFileSync(`/proc/${child.pid}/stat`, "utf8"));
  }

  /** Terminates the servers of the shares. Every later access fails. */
  endServers(): void {
    for (const descriptor of this.#descriptors.splice(0)) closeSync(descriptor);
  }

  async close(): Promise<void> {
    this.endServers();
    const alive = this.#children.filter(({ exitCode, signalCode }) => exitCode === null && signalCode === null);
    await Promise.all(alive.map((child) => child.kill("SIGKILL") && once(child, "exit")));
    execFileSync("umount", ["--lazy", this.#root]);
    for (const device of this.#loops) execFileSync("losetup", ["--detach", device]);
    rmdirSync(this.#root);
  }
}
