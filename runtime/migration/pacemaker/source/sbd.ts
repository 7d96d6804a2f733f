// Reads the settings of the daemon sbd on this machine. It opens neither the watchdog nor a disk. Source of the names
// and defaults: sbd(8).

import { existsSync } from "node:fs";
import { given } from "../../../kernel/objects.ts";
import { processesNamed } from "../handover/units.ts";
import type { SbdSettings } from "../types.ts";
import { readSettingsFile } from "./settings-file.ts";
import { parseSysconfig } from "./sysconfig.ts";

const FILES = ["/etc/sysconfig/sbd", "/etc/default/sbd"];
const DEFAULT_DEVICE = "/dev/watchdog";
const DEFAULT_TIMEOUT_SECONDS = 5;

/** sbd separates disks by semicolons, and fence_sbd by commas. */
export function diskList(text = ""): string[] {
  return text.split(/[;,\s]+/).filter((disk) => disk !== "");
}

/** The values of one option in SBD_OPTS. They override the variables. */
function optionValues(options: string, letter: string): string[] {
  return [...options.matchAll(new RegExp(`(?:^|\\s)-${letter}\\s*(\\S+)`, "g"))].map(([, value = ""]) => value);
}

export function sbdSettingsOf(text: string): Omit<SbdSettings, "file" | "isRunning"> {
  const variables = parseSysconfig(text);
  const options = variables.get("SBD_OPTS") ?? "";
  const timeout = optionValues(options, "1").at(-1) ?? variables.get("SBD_WATCHDOG_TIMEOUT") ?? "";
  return {
    watchdogDevice: optionValues(options, "w").at(-1) || variables.get("SBD_WATCHDOG_DEV") || DEFAULT_DEVICE,
    watchdogTimeoutMs: (/^\d{1,6}$/.test(timeout) ? Number(timeout) : DEFAULT_TIMEOUT_SECONDS) * 1_000,
    disks: [...new Set([...diskList(variables.get("SBD_DEVICE")), ...optionValues(options, "d")])],
  };
}

export function readSbdSettings(): SbdSettings {
  const file = FILES.find((path) => existsSync(path));
  const isRunning = processesNamed(/^sbd$/).length > 0;
  return { ...given({ file }), isRunning, ...sbdSettingsOf(file === undefined ? "" : readSettingsFile(file)) };
}
