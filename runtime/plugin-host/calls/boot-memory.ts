// The boot memory: a node's directory in a memory file system. Like the node's services, it survives a restart of the
// node's process and the loss of the state directory, but not a reboot.
//
// It holds a copy of the state file of each resource that may run, the log of the node's processes, and the node's
// memory of fencing.
//
// A state file has the start record of its resource, which says that the resource was started here, and how
// (services/start-records/). Without that record, the node would not know that the resource may run.

import { createHash, randomUUID } from "node:crypto";
import { existsSync, mkdirSync, readFileSync, rmSync } from "node:fs";
import { dirname, join } from "node:path";
import { writeFileAtomic } from "../../os/atomic-file.ts";
import { tryOrUndefined } from "../../os/best-effort.ts";
import { isOurs } from "../../os/processes/marks.ts";
import { bootId } from "../../os/processes/proc.ts";
import { STARTED_KEY } from "../../services/start-records/records.ts";
import { instanceFileName } from "../capabilities/instance-file.ts";
import { openStateStore, overwrite } from "../capabilities/state.ts";
import { openStartRecords } from "./started.ts";

/**
 * The path of a node's boot memory. The control socket tells the nodes of one machine apart. The state directory
 * cannot, because it may have moved to another disk.
 */
export function bootDirectory({ cluster, socket }: { cluster: string; socket: string }, node: string): string {
  const user = process.geteuid?.() ?? 0;
  const name = createHash("sha256").update(`${bootId()} ${cluster} ${node} ${socket}`).digest("hex").slice(0, 32);
  return join(user === 0 ? "/run/systole-started" : `/dev/shm/systole-started-${user}`, name);
}

function fileOf(directory: string, instance: string): string {
  return join(directory, `${instanceFileName(instance)}.json`);
}

export class BootMemory {
  readonly #directory: string;

  constructor(directory: string) {
    this.#directory = directory;
  }

  /** Returns a random text that stays the same until the next reboot. Undefined if it cannot be stored. */
  key(): string | undefined {
    if (this.read("key") === undefined) this.write("key", randomUUID());
    return this.read("key");
  }

  read(name: string): string | undefined {
    return tryOrUndefined(() => (this.#isSafe() ? readFileSync(join(this.#directory, name), "utf8") : undefined));
  }

  /** Stores a text under a name. Returns false if that fails. */
  write(name: string, text: string): boolean {
    this.#write(join(this.#directory, name), text);
    return this.read(name) === text;
  }

  /** Copies a changed state file if it has a start record, and deletes the copy otherwise. Never throws. */
  copy(instance: string, values: ReadonlyMap<string, string>): void {
    const file = fileOf(this.#directory, instance);
    const text = JSON.stringify(Object.fromEntries(values));
    if (!values.has(STARTED_KEY)) tryOrUndefined(() => this.#isSafe() && rmSync(file, { force: true }));
    else if (!(this.#isSafe() && existsSync(file) && overwrite(file, text))) this.#write(file, text);
  }

  /** The resources that may run, according to the copies. */
  resources(): readonly string[] {
    return this.#isSafe() ? openStateStore(this.#directory).instances() : [];
  }

  /**
   * Puts back the state files that have lost their start record, and returns their resources. Call it before the plugin
   * host opens. Throws if one cannot be written.
   */
  restore(stateDirectory: string): string[] {
    const directory = join(stateDirectory, "plugins", "state");
    const states = openStateStore(directory);
    const records = openStartRecords(states);
    // First copies the current state files, which a node of an earlier release has not done.
    for (const id of states.instances())
      if (records.mayRun(id)) this.#write(fileOf(this.#directory, id), readFileSync(fileOf(directory, id), "utf8"));

    const lost = this.resources().filter((id) => !records.mayRun(id));
    for (const id of lost) {
      mkdirSync(directory, { recursive: true, mode: 0o700 });
      writeFileAtomic(fileOf(directory, id), readFileSync(fileOf(this.#directory, id)), { mode: 0o600 });
    }
    return lost;
  }

  /** Whether the directory can be trusted. Whoever can write a start record there can have any agent called. */
  #isSafe(): boolean {
    return tryOrUndefined(() => isOurs(dirname(this.#directory))) === true;
  }

  /**
   * Writes a file, and ignores failures: a container may lack the memory file system, and its services work without it.
   */
  #write(file: string, text: string): void {
    tryOrUndefined(() => {
      mkdirSync(this.#directory, { recursive: true, mode: 0o700 });
      if (this.#isSafe()) writeFileAtomic(file, text, { mode: 0o600 });
    });
  }
}
