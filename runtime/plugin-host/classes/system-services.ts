// Services that the machine's own init knows: units of systemd, and init scripts (LSB). As under Pacemaker, the CIB names them by the classes
// `systemd`, `lsb` and `service`, which is whichever of the two this machine has.
// Sources: Linux Standard Base, "Init Script Actions".

import { existsSync } from "node:fs";
import { join } from "node:path";
import { AgentError } from "../../../sdk/mod.ts";
import type { ScriptCommand, ScriptKind } from "./script-agents.ts";
import { lastOf, NOT_RUNNING, OK, verbFor } from "./service-common.ts";
import { type SystemdPaths, systemdUnits } from "./systemd-units.ts";

/** Where they are on this machine. */
export interface SystemPaths extends SystemdPaths {
  readonly initScripts: string;
}

export const SYSTEM_PATHS: SystemPaths = {
  initScripts: "/etc/init.d",
  systemctl: "/usr/bin/systemctl",
  systemdMark: "/run/systemd/system",
};

/** An init script that has been asked for the status says so: dead, with or without a pid file or a lock. */
const DEAD = new Set([1, 2, 3]);

export function systemServices(paths: SystemPaths = SYSTEM_PATHS): Record<"lsb" | "systemd" | "service", ScriptKind> {
  const [lsb, systemd] = [initScripts(paths), systemdUnits(paths)];
  const present = () => (existsSync(paths.systemdMark) ? systemd : lsb);
  const service: ScriptKind = {
    command: (call, run, warn) => present().command(call, run, warn),
    answer: (result, call) => present().answer(result, call),
  };
  return { lsb, systemd, service };
}

function initScripts({ initScripts: folder }: SystemPaths): ScriptKind {
  return {
    async command(call): Promise<ScriptCommand> {
      const word = verbFor(call, { monitor: "status", start: "start", stop: "stop", reload: "reload" });
      const path = join(folder, call.resource.type);
      if (!existsSync(path)) throw new AgentError("not-installed", `${call.resource.id}: this node has no ${path}.`);
      return { path, words: [word] };
    },
    answer(result, { verb }) {
      // What is stopped already, a script may call a failure.
      if (verb === "monitor")
        return { code: DEAD.has(result.code) ? NOT_RUNNING : result.code, reason: lastOf(result) };
      const isDone = result.code === OK || (verb === "stop" && result.code === NOT_RUNNING);
      return { code: isDone ? OK : result.code, reason: isDone ? "" : lastOf(result) };
    },
  };
}
