// The daemons of this machine: their systemd units where they have any, and their processes.

import { execFile } from "node:child_process";
import { existsSync } from "node:fs";
import { oneLine } from "../../../model/one-line.ts";
import { runsHere } from "../../../node/diagnostics/foreign-cluster-manager.ts";
import { refused } from "../../../os/errors.ts";
import { poll } from "../../../os/poll.ts";
import { processFacts, signalProcess } from "../../../os/processes/find.ts";
import { allPids, bootId, procText } from "../../../os/processes/proc.ts";

/**
 * How long a daemon may take to start or stop, and a cluster to settle. Pacemaker's first election alone takes 20
 * seconds.
 */
const STEP_TIMEOUT_MS = 5 * 60_000;
const POLL_INTERVAL_MS = 500;
const MAX_REASON_CHARACTERS = 300;

/** Polls until `check` returns a value. @throws SystoleError `timeout`, whose message begins with `failure` */
export async function until<Value>(
  failure: string,
  check: () => Value | false | undefined | Promise<Value | false | undefined>,
): Promise<Value> {
  const value = await poll(check, { intervalMs: POLL_INTERVAL_MS, timeoutMs: STEP_TIMEOUT_MS });
  if (value === undefined) throw refused("timeout", `${failure} within ${STEP_TIMEOUT_MS / 60_000} minutes.`);
  return value;
}

export function commandError(command: string, output: string): Error {
  return refused(
    "migration-step",
    `${command} failed: ${oneLine(output.trim() || "no output", MAX_REASON_CHARACTERS)}`,
  );
}

export function systemctl(...words: readonly string[]): Promise<string> {
  return new Promise((resolve, reject) => {
    execFile("systemctl", words, { timeout: STEP_TIMEOUT_MS }, (error, stdout, stderr) => {
      if (error === null) resolve(stdout.trim());
      else reject(commandError(`systemctl ${words.join(" ")}`, stderr || error.message));
    });
  });
}

/** Undefined without systemd, and if there is no such unit. */
export async function unitProperty(unit: string, property: string): Promise<string | undefined> {
  if (!existsSync("/run/systemd/system")) return undefined;
  const show = (name: string) => systemctl("show", "--value", `--property=${name}`, `${unit}.service`);
  return (await show("LoadState")) === "not-found" ? undefined : show(property);
}

export async function hasUnit(unit: string): Promise<boolean> {
  return (await unitProperty(unit, "Id")) !== undefined;
}

/** The units among these that start at boot, in the given order. */
export async function enabledAmong(units: readonly string[]): Promise<string[]> {
  const states = await Promise.all(units.map((unit) => unitProperty(unit, "UnitFileState")));
  return units.filter((_, at) => states[at] === "enabled");
}

/** The pids of the processes with this name, outside containers. The kernel cuts a name after 15 characters. */
export function processesNamed(name: RegExp): number[] {
  const matches = (pid: number) => name.test(procText(`${pid}/comm`)?.trim() ?? "");
  return allPids().filter((pid) => matches(pid) && runsHere(procText(`${pid}/status`) ?? ""));
}

export function signalAll(pids: readonly number[], signal: NodeJS.Signals): void {
  for (const facts of pids.flatMap((pid) => processFacts(pid) ?? []))
    signalProcess({ pid: facts.pid, startTicks: facts.startTicks, bootId: bootId() ?? "" }, signal);
}
