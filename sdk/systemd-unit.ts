// Control of one systemd unit through `systemctl`, shared by the class `systemd` and by agents that run units.
// Sources: systemctl(1), systemd.unit(5), proc(5), and the behaviour of systemd 252.

import type { RunResult } from "./context.ts";
import type { PreflightResult } from "./preflight-result.ts";
import { quotedOutput } from "./quoted-output.ts";
import { planUnitDropIn, type Systemctl, unitStopArguments } from "./systemd-ordering.ts";

/** The I/O that a `SystemdUnit` needs. */
export interface SystemdAccess {
  /** Resolves whatever the exit code is. */
  systemctl(args: readonly string[]): Promise<RunResult>;
  /** Resolves to its output, and soon: recovery waits for it. Without it, a failure quotes no output. */
  journalctl?(args: readonly string[]): Promise<string>;
  /** Undefined if the file does not exist. */
  readText(path: string): Promise<string | undefined>;
  /**
   * Also creates the directory. False if that is not allowed: a node that is not root may still be allowed to start
   * units.
   */
  writeDropIn(directory: string, path: string, text: string): Promise<boolean>;
  remove(path: string): Promise<unknown>;
  warn(text: string): void;
}

/** A property, such as `ActiveState`, in the output of `systemctl show`. Empty if it is missing. */
export function unitProperty({ stdout }: RunResult, name: string): string {
  return new RegExp(`^${name}=(.*)$`, "m").exec(stdout)?.[1] ?? "";
}

/** For `preflight`: whether systemd could load the unit. `shown` is the result of `SystemdUnit.show`. */
export function checkUnit(unit: string, shown: RunResult): PreflightResult {
  const load = unitProperty(shown, "LoadState");
  if (load === "loaded") return "ready";
  if (load === "") return { unknown: `systemctl cannot show ${unit}: ${shown.stderr.trim()}` };
  if (load === "not-found") return { notReady: `There is no unit ${unit}. Install it.`, cause: "local" };
  if (load === "masked") return { notReady: `${unit} is masked. Run: systemctl unmask ${unit}`, cause: "local" };
  return { notReady: `systemd cannot load ${unit} (${load}). See: systemctl status ${unit}`, cause: "local" };
}

/** By `ExecMainCode`, which is the `si_code` of waitid(2). */
const ENDINGS: Readonly<Record<string, string>> = { 1: "with exit code", 2: "by signal", 3: "by signal" };

/**
 * By unit name. A unit is active while its main process lives, and reading /proc costs a thirtieth of a query to
 * systemd.
 */
const mainProcesses = new Map<string, { readonly pid: string; readonly startTicks: string }>();

/**
 * A systemd unit that the cluster runs. A drop-in keeps systemd from restarting it, and from stopping it before the
 * node at shutdown.
 */
export class SystemdUnit {
  readonly #name: string;
  readonly #access: SystemdAccess;
  readonly #directory: string;
  readonly #dropIn: string;
  readonly #output: Systemctl = async (args) => (await this.#access.systemctl(args)).stdout;

  constructor(name: string, access: SystemdAccess, runtimeDirectory = "/run/systemd/system") {
    this.#name = name;
    this.#access = access;
    this.#directory = `${runtimeDirectory}/${name}.d`;
    this.#dropIn = `${this.#directory}/50-systole.conf`;
  }

  /**
   * Runs `systemctl show`. Retries while systemd is busy: systemctl gives up after 25 s, whatever the operation's
   * timeout is.
   */
  async show(): Promise<RunResult> {
    const properties =
      "--property=LoadState,ActiveState,SubState,UnitFileState,Result,MainPID,ExecMainCode,ExecMainStatus,InvocationID";
    const result = await this.#access.systemctl(["show", properties, this.#name]);
    return /Failed to get properties: Connection timed out/.test(result.stderr) ? await this.show() : result;
  }

  /** Like `show`, but resolves to "running" without a query while the last known main process lives. */
  async monitor(): Promise<RunResult | "running"> {
    const main = mainProcesses.get(this.#name);
    if (main !== undefined && (await this.#startTicks(main.pid)) === main.startTicks) return "running";
    mainProcesses.delete(this.#name);
    const result = await this.show();
    const pid = unitProperty(result, "MainPID");
    const startTicks = unitProperty(result, "ActiveState") === "active" ? await this.#startTicks(pid) : undefined;
    if (startTicks !== undefined) mainProcesses.set(this.#name, { pid, startTicks });
    return result;
  }

  /** Says how the unit has failed, with the last output of that run. `shown` is the result of `show`. */
  async describeFailure(shown: RunResult): Promise<string> {
    const how = ENDINGS[unitProperty(shown, "ExecMainCode")];
    const status = unitProperty(shown, "ExecMainStatus");
    const ending = how === undefined || status === "0" ? "" : `: its main process ended ${how} ${status}`;

    const invocation = unitProperty(shown, "InvocationID");
    const args = ["--quiet", "--no-pager", "--output=cat", "--lines=5", `_SYSTEMD_INVOCATION_ID=${invocation}`];
    const output = invocation === "" ? undefined : await this.#access.journalctl?.(args).catch(() => undefined);

    const failure = `${this.#name} has failed (${unitProperty(shown, "Result")})`;
    return `${failure}${ending}${quotedOutput(output ?? "")}. See: journalctl -u ${this.#name}`;
  }

  /** Installs the drop-in, and returns the arguments of `systemctl` that start the unit. */
  async prepareStart(): Promise<readonly string[]> {
    mainProcesses.delete(this.#name);
    const { text, warning } = await planUnitDropIn(this.#output, this.#name);
    if (warning !== undefined) this.#access.warn(warning);
    const isCurrent = (await this.#access.readText(this.#dropIn)) === text;
    if (!isCurrent && (await this.#access.writeDropIn(this.#directory, this.#dropIn, text)))
      await this.#output(["daemon-reload"]);
    return ["start", this.#name];
  }

  /**
   * Removes the drop-in, and returns the arguments that stop the unit. With the drop-in, a stopping node and the unit
   * would wait for each other.
   */
  async prepareStop(): Promise<readonly string[]> {
    mainProcesses.delete(this.#name);
    if ((await this.#access.readText(this.#dropIn)) !== undefined) {
      await this.#access.remove(this.#dropIn);
      await this.#output(["daemon-reload"]);
    }
    return await unitStopArguments(this.#output, this.#name);
  }

  /**
   * Returns the arguments that reload the unit. The next monitor queries systemd, as a reload may fail or replace the
   * main process.
   */
  prepareReload(): readonly string[] {
    mainProcesses.delete(this.#name);
    return ["reload", this.#name];
  }

  /** Distinguishes a process from a later one with the same pid. Undefined if it has exited. */
  async #startTicks(pid: string): Promise<string | undefined> {
    const stat = Number(pid) > 0 ? await this.#access.readText(`/proc/${pid}/stat`) : undefined;
    const fields = stat?.slice(stat.lastIndexOf(")") + 2).split(" ") ?? [];
    return /^[ZXx]/.test(fields[0] ?? "") ? undefined : fields[19];
  }
}
