// Control of one systemd unit through `systemctl`, shared by the class `systemd` and by agents that run units.
// Sources: systemctl(1), systemd.unit(5), proc(5), and the behaviour of systemd 252.

import type { Placement, RunResult } from "./context.ts";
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
/** By unit name: its main name, and the run for which the drop-in was checked. */
const lastSeen = new Map<string, { readonly id: string; readonly invocation: string }>();
/** The units whose drop-in a monitor has seen. The release of a resource removes it, possibly in another process. */
const withDropIn = new Set<string>();
/** Adoptions share a reload of systemd. One for each unit could make their probes time out. */
let sharedReload: Promise<RunResult> | undefined;

const DROP_IN = "50-systole.conf";
const PROPERTIES = [
  "LoadState,ActiveState,SubState,UnitFileState,Result,MainPID,ExecMainCode,ExecMainStatus,InvocationID",
  "Id,ExecMainPID,DropInPaths,KillMode,ControlGroup,Slice,TasksCurrent",
];
/** Where version 2 of the control groups is mounted: alone, or beside version 1. */
const CGROUP_ROOTS = ["/sys/fs/cgroup", "/sys/fs/cgroup/unified"];

/** systemd may forget the group of a stopped unit. The slice a-b.slice lies in a.slice. */
function controlGroup(shown: RunResult): string {
  const [group, slice] = [unitProperty(shown, "ControlGroup"), unitProperty(shown, "Slice")];
  if (group !== "" || slice === "") return group;

  const slices = [...slice.matchAll(/-|\.slice$/g)].map(({ index }) => `/${slice.slice(0, index)}.slice`);
  return `${slices.join("")}/${unitProperty(shown, "Id")}`;
}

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
    this.#dropIn = `${this.#directory}/${DROP_IN}`;
  }

  /** The name to watch: that of the unit itself, once a monitor has resolved an alias. */
  get id(): string {
    return lastSeen.get(this.#name)?.id || this.#name;
  }

  /**
   * Runs `systemctl show`. Retries while systemd is busy: systemctl gives up after 25 s, whatever the operation's
   * timeout is.
   */
  async show(): Promise<RunResult> {
    const result = await this.#access.systemctl(["show", `--property=${PROPERTIES.join(",")}`, this.#name]);
    return /Failed to get properties: Connection timed out/.test(result.stderr) ? await this.show() : result;
  }

  /**
   * Like `show`, but resolves to "running" without a query while the last known main process lives. An active unit
   * that the cluster has not started gets the drop-in, unless its resource is unmanaged.
   */
  async monitor(placement?: Placement): Promise<RunResult | "running"> {
    if (withDropIn.has(this.#name) && !(await this.#hasDropIn())) this.#forget();

    const main = mainProcesses.get(this.#name);
    if (main !== undefined && (await this.#startTicks(main.pid)) === main.startTicks) return "running";
    mainProcesses.delete(this.#name);
    const result = await this.show();
    if (unitProperty(result, "ActiveState") !== "active") return result;

    if (placement?.isUnmanaged) {
      lastSeen.set(this.#name, { id: unitProperty(result, "Id"), invocation: "" });
      return result;
    }

    try {
      await this.#adopt(result);
    } catch (error) {
      this.#access.warn(`${this.#name} lacks its drop-in, so the next monitor tries again: ${error}`);
      return result;
    }

    const pid = unitProperty(result, "MainPID");
    const startTicks = await this.#startTicks(pid);
    if (startTicks !== undefined) mainProcesses.set(this.#name, { pid, startTicks });
    return result;
  }

  /**
   * Whether a thread is left in the unit's control group: one that hangs on a disk, or that `KillMode` has spared.
   * `shown` is the result of `show`. Reads below /sys/fs/cgroup.
   */
  async hasProcesses(shown: RunResult): Promise<boolean> {
    const group = controlGroup(shown);
    if (group === "") return false;

    for (const root of CGROUP_ROOTS) {
      const events = await this.#access.readText(`${root}${group}/cgroup.events`);
      if (events !== undefined) return /^populated 1/m.test(events);
    }
    // For an unknown number, older versions print 2^64 - 1.
    return /^[1-9]\d{0,9}$/.test(unitProperty(shown, "TasksCurrent"));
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
    if ((await this.#writeDropIn()) === "written") await this.#output(["daemon-reload"]);
    return ["start", this.#name];
  }

  /**
   * Removes the drop-in, and returns the arguments that stop the unit. With the drop-in, a stopping node and the unit
   * would wait for each other.
   */
  async prepareStop(): Promise<readonly string[]> {
    await this.release();
    return await unitStopArguments(this.#output, this.#name);
  }

  /** Removes the drop-in, which leaves the unit to systemd. */
  async release(): Promise<void> {
    this.#forget();
    if (!(await this.#hasDropIn())) return;

    await this.#access.remove(this.#dropIn);
    await this.#output(["daemon-reload"]);
  }

  /**
   * Returns the arguments that reload the unit. The next monitor queries systemd, as a reload may fail or replace the
   * main process.
   */
  prepareReload(): readonly string[] {
    mainProcesses.delete(this.#name);
    return ["reload", this.#name];
  }

  #forget(): void {
    for (const memory of [mainProcesses, lastSeen, withDropIn]) memory.delete(this.#name);
  }

  async #hasDropIn(): Promise<boolean> {
    return (await this.#access.readText(this.#dropIn)) !== undefined;
  }

  async #writeDropIn(): Promise<"current" | "written" | "refused"> {
    const { text, warning } = await planUnitDropIn(this.#output, this.#name);
    if (warning !== undefined) this.#access.warn(warning);
    if ((await this.#access.readText(this.#dropIn)) === text) return "current";
    return (await this.#access.writeDropIn(this.#directory, this.#dropIn, text)) ? "written" : "refused";
  }

  async #adopt(shown: RunResult): Promise<void> {
    const invocation = unitProperty(shown, "InvocationID");
    const isChecked = invocation === (lastSeen.get(this.#name)?.invocation ?? "");
    const isLoaded = unitProperty(shown, "DropInPaths").includes(DROP_IN) && (await this.#hasDropIn());
    if (isLoaded) withDropIn.add(this.#name);

    if (!isChecked && !isLoaded && (await this.#writeDropIn()) !== "refused") {
      withDropIn.add(this.#name);
      // A reload that has begun may miss the file.
      await sharedReload;
      sharedReload ??= this.#access.systemctl(["daemon-reload"]).finally(() => {
        sharedReload = undefined;
      });
      const { code, stderr } = await sharedReload;
      if (code !== 0) throw new Error(stderr.trim());
    }
    lastSeen.set(this.#name, { id: unitProperty(shown, "Id"), invocation });
  }

  /** Distinguishes a process from a later one with the same pid. Undefined if it has exited. */
  async #startTicks(pid: string): Promise<string | undefined> {
    const stat = Number(pid) > 0 ? await this.#access.readText(`/proc/${pid}/stat`) : undefined;
    const fields = stat?.slice(stat.lastIndexOf(")") + 2).split(" ") ?? [];
    return /^[ZXx]/.test(fields[0] ?? "") ? undefined : fields[19];
  }
}
