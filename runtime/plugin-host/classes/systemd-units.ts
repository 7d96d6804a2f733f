// The agent class `systemd`: runs units with the SDK's `SystemdUnit`, and maps their states to OCF exit codes.

import { existsSync, readFileSync } from "node:fs";
import { mkdir, rm, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { AgentError, isAgentError } from "../../../sdk/errors.ts";
import type { SystemdAccess, UnitCall } from "../../../sdk/systemd/access.ts";
import { checkUnit } from "../../../sdk/systemd/properties.ts";
import { SystemdUnit, watchedUnits } from "../../../sdk/systemd/unit.ts";
import { given } from "../../kernel/objects.ts";
import { unitOf } from "../../model/agent-names.ts";
import { OCF } from "../../model/cib/ocf-codes.ts";
import { tryOrUndefined } from "../../os/best-effort.ts";
import { nowMs } from "../../os/clock.ts";
import { runTool } from "../../os/programs/run.ts";
import { placementOf } from "../../services/executor/placement-meta.ts";
import { checkUnitFiles, showArguments } from "../survey/units.ts";
import type { AgentClass, RunProgram, ScriptResult } from "./script-agents.ts";
import { verbFor } from "./service-common.ts";

export interface SystemdPaths {
  readonly systemctl: string;
  /** The directory of runtime units. It exists only while systemd runs. */
  readonly runtimeDirectory: string;
}

/** How long to wait for the journal of a failed unit. The wait delays recovery. */
const JOURNAL_TIMEOUT_MS = 1_000;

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

function callOf(signal: AbortSignal, timeoutMs = Number.POSITIVE_INFINITY): UnitCall {
  const endsMs = nowMs() + timeoutMs;
  return { neverKills: true, remainingMs: () => endsMs - nowMs(), sleep: (ms) => sleep(ms, undefined, { signal }) };
}

async function monitor(unit: SystemdUnit, call: UnitCall): Promise<ScriptResult> {
  const state = await unit.state(call);
  if (state === "stopped") return { code: OCF.notRunning, reason: "" };
  if (state === "running") return SUCCESS;
  // As under Pacemaker, a restart by systemd is not reported.
  if (!("failed" in state)) return state.unavailable === undefined ? { ...SUCCESS, report: state } : SUCCESS;
  return { code: state.hasEnded ? OCF.notRunning : OCF.genericError, reason: state.failed };
}

/**
 * Maps an error of the unit to an exit code. Other errors, such as a timeout, are rethrown and keep their own outcome.
 */
function resultOfError(error: unknown): ScriptResult {
  if (!isAgentError(error) || error.systemCode !== undefined) throw error;
  if (error.code === "unimplemented") return { code: OCF.unimplemented, reason: error.message };
  return { code: error.code === "not-installed" ? OCF.notInstalled : OCF.genericError, reason: error.message };
}

export function systemdUnits({ systemctl: path, runtimeDirectory }: SystemdPaths): Required<AgentClass> {
  const journalctl = async (args: readonly string[]) =>
    (await runTool([join(dirname(path), "journalctl"), ...args], { timeoutMs: JOURNAL_TIMEOUT_MS })).stdout;
  const open = (type: string, run: RunProgram, ofCall: Partial<SystemdAccess> = {}) => {
    const access: SystemdAccess = { ...FILES, systemctl: (args) => run(path, args), query: run, journalctl, warn() {} };
    return new SystemdUnit(unitOf(type), { ...access, ...ofCall }, runtimeDirectory);
  };

  return {
    async command(call, run, warn, _configured, jobRecord, progress) {
      const verb = verbFor(call, { monitor: "monitor", start: "start", stop: "stop", reload: "reload" } as const);
      const { id, type } = call.resource;
      if (!existsSync(runtimeDirectory))
        throw new AgentError("not-installed", `${id}: this machine does not run systemd.`);

      const unit = open(type, run, { warn, ...given({ jobRecord, progress }) });
      return {
        perform(signal) {
          const unitCall = { ...callOf(signal, call.timeoutMs), placement: placementOf(call) };
          const result = verb === "monitor" ? monitor(unit, unitCall) : unit[verb](unitCall).then(() => SUCCESS);
          return result.catch(resultOfError);
        },
      };
    },
    async preflight({ resource }, { run }) {
      verbFor({ resource, verb: "start" }, { start: "start" });
      if (!existsSync(runtimeDirectory)) return { notReady: "This machine does not run systemd.", cause: "local" };

      const unit = unitOf(resource.type);
      const shown = await run(path, showArguments(unit));
      const loaded = checkUnit(unit, shown);
      return loaded === "ready" ? await checkUnitFiles(shown) : loaded;
    },
    async release(type, run, signal) {
      if (existsSync(runtimeDirectory)) await open(type, run).handBack(callOf(signal));
    },
    strayCheck: async (type, run, signal) =>
      existsSync(runtimeDirectory) ? await open(type, run).describeActive(callOf(signal)) : undefined,
    watchesOf: (type) => watchedUnits(unitOf(type)).map((unit) => ({ unit })),
  };
}
