// The agent class `systemd`: runs units with `systemctl`, and maps their states to OCF exit codes.

import { existsSync, readFileSync } from "node:fs";
import { mkdir, rm, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { AgentError } from "../../../sdk/errors.ts";
import type { RunResult } from "../../../sdk/mod.ts";
import { checkUnit, type SystemdAccess, SystemdUnit, unitProperty } from "../../../sdk/systemd-unit.ts";
import { OCF } from "../../model/cib/ocf-codes.ts";
import { tryOrUndefined } from "../../os/best-effort.ts";
import { procText } from "../../os/processes/proc.ts";
import { placementOf } from "../../services/executor/placement-meta.ts";
import { checkUnitFiles, showArguments } from "../survey/units.ts";
import type { AgentClass, RunProgram, ScriptResult } from "./script-agents.ts";
import { unitOf, verbFor } from "./service-common.ts";

export interface SystemdPaths {
  readonly systemctl: string;
  /** The directory of runtime units. It exists only while systemd runs. */
  readonly runtimeDirectory: string;
}

/** Exit code of systemctl for an unknown unit. */
const NO_UNIT = 5;
/** Exit code of systemctl for an unsupported reload. In OCF, 3 would mean that the agent lacks the verb. */
const NOT_APPLICABLE = 3;
const POLL_MS = 250;

const SUCCESS: ScriptResult = { code: OCF.ok, reason: "" };

const FILES: Omit<SystemdAccess, "systemctl" | "warn"> = {
  async readText(path) {
    return tryOrUndefined(() => readFileSync(path, "utf8"));
  },
  async writeDropIn(directory, path, text) {
    try {
      await mkdir(directory, { recursive: true });
      await writeFile(path, text);
      return true;
    } catch {
      return false;
    }
  },
  remove: (path) => rm(path, { force: true }),
};

export function systemdUnits({ systemctl: path, runtimeDirectory }: SystemdPaths): Required<AgentClass> {
  /** The main names of aliases, by type. */
  const ids = new Map<string, string>();
  const open = (type: string, run: RunProgram, warn: SystemdAccess["warn"] = () => undefined) => {
    const journalctl = async (args: readonly string[]) => (await run(join(dirname(path), "journalctl"), args)).stdout;
    const access: SystemdAccess = { ...FILES, systemctl: (args) => run(path, args), journalctl, warn };
    return new SystemdUnit(unitOf(type), access, runtimeDirectory);
  };

  return {
    async command(call, run, warn) {
      const verb = verbFor(call, { monitor: "show", start: "start", stop: "stop", reload: "reload" });
      const { id, type } = call.resource;
      if (!existsSync(runtimeDirectory))
        throw new AgentError("not-installed", `${id}: this machine does not run systemd.`);
      const unit = open(type, run, warn);
      if (verb === "start") return { path, args: await unit.prepareStart() };
      if (verb === "stop") return { path, args: await unit.prepareStop() };
      if (verb === "reload") return { path, args: unit.prepareReload() };
      const result = await unit.monitor(placementOf(call));
      ids.set(type, unit.id);
      if (result === "running") return SUCCESS;

      const isStopped = monitorResult(result, unit.id).code === OCF.notRunning;
      if (isStopped && (await hasSurvivors(unit, result)))
        return { code: OCF.genericError, reason: survivorText(unit) };
      return { path, args: [], result };
    },
    async confirmStop(type, run, warn) {
      const unit = open(type, run);
      const shown = await unit.show();
      if (!(await unit.hasProcesses(shown))) return;

      warn(survivorText(unit));
      while (await hasSurvivors(unit, await unit.show())) await sleep(POLL_MS);
    },
    async preflight({ resource }, { run }) {
      verbFor({ resource, verb: "start" }, { start: "start" });
      if (!existsSync(runtimeDirectory)) return { notReady: "This machine does not run systemd.", cause: "local" };

      const unit = unitOf(resource.type);
      const shown = await run(path, showArguments(unit));
      const loaded = checkUnit(unit, shown);
      return loaded === "ready" ? await checkUnitFiles(shown) : loaded;
    },
    release: (type, run) => open(type, run).release(),
    watchesOf: (type) => [{ unit: ids.get(type) ?? unitOf(type) }],
    interpret(result, { verb, resource }) {
      const unit = unitOf(resource.type);
      return verb === "monitor" ? monitorResult(result, unit) : actionResult(result, verb === "stop", unit);
    },
    async explain(result, { verb, resource }, run) {
      const unit = open(resource.type, run);

      // Any other error of a start is a refusal, and the unit's state may be that of an earlier run.
      const hasJobFailed = verb === "start" && /^Job for \S+ failed/m.test(result.stderr);
      const shown = hasJobFailed ? await unit.show() : result;
      return hasFailed(shown) ? await unit.describeFailure(shown) : undefined;
    },
  };
}

/** systemd gives up on a process that hangs. Those that `KillMode` spares, such as the sessions of sshd, do not count. */
async function hasSurvivors(unit: SystemdUnit, shown: RunResult): Promise<boolean> {
  const areSpared = /^(process|none)$/.test(unitProperty(shown, "KillMode"));
  return areSpared ? mainLives(shown) : await unit.hasProcesses(shown);
}

/** The control group rules out a reused pid. */
function mainLives(shown: RunResult): boolean {
  return procText(`${unitProperty(shown, "ExecMainPID")}/cgroup`)?.includes(`/${unitProperty(shown, "Id")}`) === true;
}

function survivorText({ id }: SystemdUnit): string {
  return `${id} has stopped, but processes of it are left. See: systemctl status ${id}`;
}

function hasFailed(shown: RunResult): boolean {
  return unitProperty(shown, "ActiveState") === "failed" || unitProperty(shown, "SubState") === "auto-restart";
}

function monitorResult(result: RunResult, unit: string): ScriptResult {
  const state = unitProperty(result, "ActiveState");
  const detail = unitProperty(result, "SubState");
  switch (state) {
    case "active":
    case "reloading":
    case "refreshing":
      return SUCCESS;
    case "activating":
      // It has failed, and systemd is about to restart it.
      return detail === "auto-restart" ? failed(OCF.genericError, unit, result) : SUCCESS;
    case "deactivating":
      // A unit that is stopping still runs.
      return { code: OCF.genericError, reason: `systemd is stopping ${unit}` };
    case "failed":
      return failed(OCF.notRunning, unit, result);
    case "":
      return { code: OCF.genericError, reason: errorOutput(result) };
    default:
      return { code: OCF.notRunning, reason: "" };
  }
}

function failed(code: number, unit: string, result: RunResult): ScriptResult {
  return { code, reason: `${unit} has failed (${unitProperty(result, "Result")}). See: journalctl -u ${unit}` };
}

function actionResult(result: RunResult, isStop: boolean, unit: string): ScriptResult {
  if (result.code === OCF.ok || (isStop && result.code === NO_UNIT)) return SUCCESS;
  const reason = errorOutput(result);
  if (/ is masked\.$/.test(reason))
    return { code: OCF.notInstalled, reason: `${unit} is masked on this node. Run: systemctl unmask ${unit}` };
  if (result.code === NO_UNIT) return { code: OCF.notInstalled, reason };
  return { code: result.code === NOT_APPLICABLE ? OCF.genericError : result.code, reason };
}

/** Joins all lines: the error comes first, and a pointer to the logs follows. */
function errorOutput({ stderr, stdout }: RunResult): string {
  const lines = (stderr.trim() || stdout.trim()).split("\n").map((line) => line.trim());
  return lines.filter((line) => !line.startsWith("Warning:")).join(" ");
}
