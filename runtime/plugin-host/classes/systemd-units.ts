// Units of systemd (class `systemd`), by `systemctl`. While one runs for the cluster, a drop-in keeps systemd from starting it again by itself, and from
// stopping it before the node when the machine shuts down: the cluster stops its services in their own order.
// Sources: systemctl(1), systemd.unit(5), and how systemd 252 behaves.

import { existsSync } from "node:fs";
import { mkdir, readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { AgentError, type ProcessIdentity, type RunResult } from "../../../sdk/mod.ts";
import { planUnitDropIn, type Systemctl, unitStopArguments } from "../../../sdk/systemd-ordering.ts";
import { bootId, lives, processFacts } from "../../os/processes/proc.ts";
import type { RunProgram, ScriptAnswer, ScriptKind } from "./script-agents.ts";
import { GENERIC, NOT_INSTALLED, NOT_RUNNING, OK, verbFor } from "./service-common.ts";

/** Where it is on this machine. */
export interface SystemdPaths {
  readonly systemctl: string;
  /** Is there while systemd runs the machine, and has what is configured until the next boot. */
  readonly systemdMark: string;
}

const UNIT = /\.(service|socket|timer|target|mount|path)$/;
const DROP_IN = "50-systole.conf";
/** Of a unit, what a monitor wants to know. */
const PROPERTIES = "--property=ActiveState,SubState,Result,MainPID";
/** Of systemctl, when there is no such unit. */
const NO_UNIT = 5;
/** Of systemctl, for a reload that the unit cannot do. In OCF's words, this would be a verb that the agent lacks. */
const NOT_APPLICABLE = 3;

const RUNS: ScriptAnswer = { code: OK, reason: "" };

/** The class `systemd`. */
export function systemdUnits({ systemctl, systemdMark }: SystemdPaths): ScriptKind {
  /** Main processes of units that were active: while one lives, its unit is. Asking systemd costs thirty times as much. */
  const known = new Map<string, ProcessIdentity>();
  const file = (unit: string) => join(systemdMark, `${unit}.d`, DROP_IN);

  const outputOf =
    (run: RunProgram): Systemctl =>
    async (words) =>
      (await run(systemctl, words)).stdout;

  const takeOver = async (unit: string, run: RunProgram, warn: (text: string) => void): Promise<void> => {
    const { text, warning } = await planUnitDropIn(outputOf(run), unit);
    if (warning !== undefined) warn(warning);
    if ((await readFile(file(unit), "utf8").catch(() => "")) === text) return;
    try {
      await mkdir(join(systemdMark, `${unit}.d`), { recursive: true });
      await writeFile(file(unit), text);
    } catch {
      // A node that is not root may be allowed to start units all the same.
      return;
    }
    await run(systemctl, ["daemon-reload"]);
  };
  /** Before the stop: while the node itself is being stopped, a unit that is ordered after it would wait for it, and it for the unit. */
  const giveBack = async (unit: string, run: RunProgram): Promise<void> => {
    if (!existsSync(file(unit))) return;
    await rm(join(systemdMark, `${unit}.d`, DROP_IN), { force: true });
    await run(systemctl, ["daemon-reload"]);
  };

  return {
    class: "systemd",
    async command(call, run, warn) {
      const word = verbFor(call, { monitor: "show", start: "start", stop: "stop", reload: "reload" });
      const { id, type } = call.resource;
      if (!existsSync(systemdMark)) throw new AgentError("not-installed", `${id}: this machine does not run systemd.`);
      const unit = unitOf(type);
      const main = known.get(unit);
      if (call.verb === "monitor" && main !== undefined && lives(main)) return RUNS;
      known.delete(unit);
      if (call.verb === "start") await takeOver(unit, run, warn);
      if (call.verb === "stop") {
        await giveBack(unit, run);
        return { path: systemctl, words: await unitStopArguments(outputOf(run), unit), environment: {} };
      }
      return { path: systemctl, words: [word, ...(word === "show" ? [PROPERTIES] : []), unit], environment: {} };
    },
    // systemctl gives up on a busy systemd after 25 s, whatever the timeout of the operation is.
    isUnanswered: ({ stderr }) => /Failed to get properties: Connection timed out/.test(stderr),
    answer(result, { verb, resource }) {
      const unit = unitOf(resource.type);
      if (verb !== "monitor") return deedAnswer(result, verb === "stop", unit);
      const main = mainProcess(result);
      if (main !== undefined) known.set(unit, main);
      return stateAnswer(result, unit);
    },
  };
}

function unitOf(type: string): string {
  return UNIT.test(type) ? type : `${type}.service`;
}

function propertyOf({ stdout }: RunResult, property: string): string {
  return new RegExp(`^${property}=(.*)$`, "m").exec(stdout)?.[1] ?? "";
}

/** Of an active unit that has one. */
function mainProcess(result: RunResult): ProcessIdentity | undefined {
  const facts = propertyOf(result, "ActiveState") === "active" && processFacts(Number(propertyOf(result, "MainPID")));
  const boot = bootId();
  if (!facts || boot === undefined) return undefined;
  return { pid: facts.pid, startTicks: facts.startTicks, bootId: boot };
}

function stateAnswer(result: RunResult, unit: string): ScriptAnswer {
  const [state, detail] = [propertyOf(result, "ActiveState"), propertyOf(result, "SubState")];
  switch (state) {
    case "active":
    case "reloading":
    case "refreshing":
      return RUNS;
    case "activating":
      // It has failed, and will again.
      return detail === "auto-restart" ? failed(GENERIC, unit, result) : RUNS;
    case "deactivating":
      // What is being stopped still runs.
      return { code: GENERIC, reason: `systemd is stopping ${unit}` };
    case "failed":
      return failed(NOT_RUNNING, unit, result);
    case "":
      return { code: GENERIC, reason: complaintOf(result) };
    default:
      return { code: NOT_RUNNING, reason: "" };
  }
}

function failed(code: number, unit: string, result: RunResult): ScriptAnswer {
  return { code, reason: `${unit} has failed (${propertyOf(result, "Result")}). See: journalctl -u ${unit}` };
}

function deedAnswer(result: RunResult, isStop: boolean, unit: string): ScriptAnswer {
  if (result.code === OK || (isStop && result.code === NO_UNIT)) return RUNS;
  const reason = complaintOf(result);
  if (/ is masked\.$/.test(reason))
    return { code: NOT_INSTALLED, reason: `${unit} is masked on this node. Run: systemctl unmask ${unit}` };
  if (result.code === NO_UNIT) return { code: NOT_INSTALLED, reason };
  return { code: result.code === NOT_APPLICABLE ? GENERIC : result.code, reason };
}

/** What is wrong stands first; what follows says where to read more. */
function complaintOf({ stderr, stdout }: RunResult): string {
  const lines = (stderr.trim() || stdout.trim()).split("\n").map((line) => line.trim());
  return lines.filter((line) => !line.startsWith("Warning:")).join(" ");
}
