// The agent classes `lsb` (init scripts) and `service`, which means `systemd` where that runs and `lsb` elsewhere, as
// in Pacemaker. Source: Linux Standard Base, "Init Script Actions".

import { join } from "node:path";
import { AgentError } from "../../../sdk/errors.ts";
import type { RunResult } from "../../../sdk/mod.ts";
import { OCF } from "../../model/cib/ocf-codes.ts";
import { ownFacts, visibleFacts } from "../../os/files/resource-files.ts";
import { ANYBODY_MAY_EXECUTE } from "../../os/programs/find-program.ts";
import type { AgentCall } from "../../services/calls.ts";
import type { AgentClass, ScriptCommand, ScriptResult } from "./script-agents.ts";
import { lastLine, SYSTEM_PATHS, verbFor } from "./service-common.ts";
import type { SystemdPaths } from "./systemd-units.ts";

export interface SystemPaths extends SystemdPaths {
  readonly initScripts: string;
}

/** Exit codes of `status` for a dead service, with or without a pid file or lock. */
const DEAD = new Set([1, 2, 3]);

/** The three classes of system services. `environment` is for init scripts; a unit has its own. */
export function systemServices(
  paths: SystemPaths = SYSTEM_PATHS,
  environment: Readonly<Record<string, string>> = {},
): Record<"lsb" | "systemd" | "service", AgentClass> {
  const lsb = initScripts(paths, environment);
  const systemd = lazySystemdUnits(paths);
  const classOfMachine = () => (ownFacts(paths.runtimeDirectory) === undefined ? lsb : systemd);
  const service: AgentClass = {
    command: (...args) => classOfMachine().command(...args),
    preflight: (call, check) => classOfMachine().preflight(call, check),
    release: async (...args) => classOfMachine().release?.(...args),
    strayCheck: async (...args) => classOfMachine().strayCheck?.(...args),
    watchesOf: (type) => classOfMachine().watchesOf?.(type) ?? [],
  };
  return { lsb, systemd, service };
}

/** The class `systemd`, whose code is loaded at its first use. */
function lazySystemdUnits(paths: SystemdPaths): Required<AgentClass> {
  let loaded: Required<AgentClass> | undefined;
  const load = async () => {
    const { systemdUnits } = await import("./systemd-units.ts");
    loaded ??= systemdUnits(paths);
    return loaded;
  };

  return {
    command: async (...args) => (loaded ?? (await load())).command(...args),
    preflight: async (...args) => (await load()).preflight(...args),
    release: async (...args) => (await load()).release(...args),
    strayCheck: async (...args) => (await load()).strayCheck(...args),
    watchesOf: (type) => loaded?.watchesOf(type) ?? [],
  };
}

function initScripts(
  { initScripts: directory }: SystemPaths,
  environment: Readonly<Record<string, string>>,
): AgentClass {
  return {
    async command(call): Promise<ScriptCommand> {
      const action = verbFor(call, { monitor: "status", start: "start", stop: "stop", reload: "reload" });
      const path = join(directory, call.resource.type);
      if ((await visibleFacts(path)) === undefined)
        throw new AgentError("not-installed", `${call.resource.id}: this node has no ${path}.`);
      return { path, args: [action], environment, interpret: (result) => scriptResult(result, call) };
    },
    async preflight({ resource }) {
      verbFor({ resource, verb: "start" }, { start: "start" });
      const path = join(directory, resource.type);
      const facts = await visibleFacts(path);
      if (facts?.type === "file" && (facts.mode & ANYBODY_MAY_EXECUTE) !== 0) return "ready";
      return { notReady: `${path} ${facts === undefined ? "does not exist" : "is not executable"}.`, cause: "local" };
    },
  };
}

function scriptResult(result: RunResult, { verb }: AgentCall): ScriptResult {
  // A script may report a stopped service as a failure.
  if (verb === "monitor")
    return { code: DEAD.has(result.code) ? OCF.notRunning : result.code, reason: lastLine(result) };

  const isDone = result.code === OCF.ok || (verb === "stop" && result.code === OCF.notRunning);
  return { code: isDone ? OCF.ok : result.code, reason: isDone ? "" : lastLine(result) };
}
