// The systemd unit of a node that is destroyed, and the drop-ins that the node has written for the units of its
// services.

import { existsSync, readdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { DROP_INS } from "../../../../sdk/systemd/drop-ins.ts";
import { propertyOf } from "../../../node/diagnostics/own-unit.ts";
import { errorText, refused } from "../../../os/errors.ts";
import { runTool } from "../../../os/programs/run.ts";

const UNIT = "systole.service";
const RUNTIME_UNITS = "/run/systemd/system";
/** systemctl itself gives up after 25 s. */
const TIMEOUT_MS = 30_000;

export interface NodeUnit {
  /** Also true while the unit waits for a restart. */
  readonly isActive: boolean;
  readonly isEnabled: boolean;
}

async function systemctl(...words: readonly string[]): Promise<string> {
  try {
    return (await runTool(["systemctl", "--no-ask-password", ...words], { timeoutMs: TIMEOUT_MS })).stdout;
  } catch (error) {
    const text = `"systemctl ${words.join(" ")}" has failed: ${errorText(error)}. Correct this, and repeat the command.`;
    throw refused("unavailable", text);
  }
}

/** Undefined without systemd, and if the unit is missing or runs the node of another file. */
export async function readUnit(file: string): Promise<NodeUnit | undefined> {
  if (!existsSync(RUNTIME_UNITS)) return undefined;

  const shown = await systemctl("show", "--property=ExecStart,ActiveState,UnitFileState", UNIT);
  if (!propertyOf(shown, "ExecStart").includes(` ${file} `)) return undefined;
  return {
    isActive: !["inactive", "failed"].includes(propertyOf(shown, "ActiveState")),
    isEnabled: propertyOf(shown, "UnitFileState") === "enabled",
  };
}

export async function disableUnit(): Promise<void> {
  await systemctl("disable", UNIT);
}

/**
 * Deletes the node's drop-ins for the units of its services. They would keep systemd from restarting those units until
 * the next boot.
 */
export async function releaseUnits(): Promise<void> {
  for (const directory of readdirSync(RUNTIME_UNITS).filter((name) => name.endsWith(".d")))
    for (const name of Object.values(DROP_INS)) rmSync(join(RUNTIME_UNITS, directory, name), { force: true });
  await systemctl("daemon-reload");
}
