// Debian guests under qemu, through the `machines` tool next to the project.

import { execFile } from "node:child_process";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";

export const PROJECT = join(import.meta.dirname, "../../..");
export const TOOL = join(PROJECT, "../shared/lab/machines/machines");

/** Covers `apt install` in an emulated guest on a busy machine. */
const COMMAND_TIMEOUT_MS = 1_800_000;
/** Covers a fence and a boot. */
const WAIT_TIMEOUT_MS = 900_000;
const POLL_INTERVAL_MS = 3_000;
const MAX_OUTPUT_BYTES = 256 * 1024 * 1024;

export function note(text: string): void {
  process.stdout.write(`${new Date().toISOString().slice(11, 19)} ${text}\n`);
}

/** Resolves with the program's output; rejects if it fails. */
export function execute(program: string, args: readonly string[], input = "", cwd = PROJECT): Promise<string> {
  return new Promise((resolve, reject) => {
    const options = { cwd, timeout: COMMAND_TIMEOUT_MS, maxBuffer: MAX_OUTPUT_BYTES };
    const child = execFile(program, args, options, (error, stdout) =>
      error === null ? resolve(stdout.trim()) : reject(new Error(`${error.message}${stdout.slice(-2_000)}`)),
    );
    child.stdin?.on("error", () => {}).end(input);
  });
}

/**
 * Polls slowly, because each poll costs the guests CPU time. A rejection means "not yet": the guest may be rebooting.
 */
export async function until<T>(what: string, condition: () => Promise<T | false | undefined>): Promise<T> {
  const deadlineMs = performance.now() + WAIT_TIMEOUT_MS;
  let last = "";
  while (performance.now() < deadlineMs) {
    try {
      const value = await condition();
      if (value !== false && value !== undefined) return value;
    } catch (error) {
      last = ` Last error: ${String(error)}`;
    }
    await sleep(POLL_INTERVAL_MS);
  }
  throw new Error(`Not within ${WAIT_TIMEOUT_MS / 1000} s: ${what}.${last}`);
}

/** The disks, the network and the power of all guests. */
export class Lab {
  readonly directory: string;

  constructor(directory: string) {
    this.directory = directory;
  }

  tool(args: readonly string[], input = ""): Promise<string> {
    return execute("env", [`MACHINES_DIR=${this.directory}`, TOOL, ...args], input);
  }

  /** The prefix that runs a program on this machine, in the guests' network. */
  enter(): readonly string[] {
    return ["env", `MACHINES_DIR=${this.directory}`, TOOL, "inside"];
  }

  hasSaved(name: string): boolean {
    return existsSync(join(this.directory, "saved", name));
  }

  async save(name: string): Promise<void> {
    await this.tool(["down"]);
    await this.tool(["save", name]);
  }

  async restore(name: string): Promise<void> {
    await this.tool(["down"]);
    await this.tool(["restore", name]);
  }
}

export class Guest {
  readonly name: string;
  readonly address: string;
  readonly #lab: Lab;
  readonly #number: string;

  constructor(lab: Lab, number: number) {
    this.#lab = lab;
    this.#number = `${number}`;
    this.name = `n${number}`;
    this.address = `192.0.2.${number}`;
  }

  /** Runs a shell command as root. */
  run(command: string, input = ""): Promise<string> {
    return this.#lab.tool(["run", this.#number, command], input);
  }

  async write(path: string, text: string): Promise<void> {
    await this.run(`mkdir -p "$(dirname ${path})" && cat >${path}`, text);
  }

  async boot(): Promise<void> {
    await this.#lab.tool(["power", this.#number, "on"]);
    await this.#lab.tool(["wait", this.#number]);
  }

  async pullPlug(): Promise<void> {
    await this.#lab.tool(["power", this.#number, "off"]);
  }

  /** Returns when the shutdown has begun. */
  async shutDown(how: "reboot" | "poweroff"): Promise<void> {
    await this.run(`systemctl start --no-block --job-mode=replace-irreversibly ${how}.target`);
  }

  async isOff(): Promise<boolean> {
    return (await this.#lab.tool(["power", this.#number, "status"])) === "off";
  }

  bootId(): Promise<string> {
    return this.run("cat /proc/sys/kernel/random/boot_id");
  }

  /** How often its watchdog has fired, as qemu saw it. */
  async watchdogResets(): Promise<number> {
    return (await this.#lab.tool(["events", this.#number])).split("WATCHDOG").length - 1;
  }

  /** Makes the node's control socket reachable on this machine, and returns its path. */
  async controlSocket(): Promise<string> {
    const path = join(this.#lab.directory, this.name, "control");
    await this.#lab.tool(["forward", this.#number, "/run/systole/control.sock", path]);
    return path;
  }
}
