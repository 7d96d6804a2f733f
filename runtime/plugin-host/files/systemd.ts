// Passes secrets to a unit as systemd credentials, and tells systemd of changed unit files.
//
// The values lie in a memory file system, for root alone, from the start of the unit until its stop. A drop-in names
// their paths, from which systemd copies them for the service. Source: "Credentials" in systemd.exec(5).

import { mkdir, rm } from "node:fs/promises";
import { dirname, join } from "node:path";
import { CREDENTIAL_PREFIX, isCredentialParameter } from "../../model/files/parameters.ts";
import { writeFileAtomic } from "../../os/atomic-file.ts";
import { ownFacts } from "../../os/files/resource-files.ts";
import { runTool } from "../../os/programs/run.ts";
import { SYSTEM_PATHS } from "../classes/service-common.ts";

/** systemd reads all units again, which takes seconds on a busy machine. */
const RELOAD_TIMEOUT_MS = 90_000;

function pathsOf(unit: string) {
  return {
    values: join("/run/systole-credentials", unit),
    dropIn: join(SYSTEM_PATHS.runtimeDirectory, `${unit}.d`, "50-cluster-credentials.conf"),
  };
}

export async function reloadSystemd(): Promise<void> {
  if (ownFacts(SYSTEM_PATHS.runtimeDirectory) === undefined) return;
  await runTool(["systemctl", "daemon-reload"], { timeoutMs: RELOAD_TIMEOUT_MS });
}

/** `parameters`: the node parameters, with their secrets resolved. */
export async function writeCredentials(unit: string, parameters: Readonly<Record<string, string>>): Promise<void> {
  const { values, dropIn } = pathsOf(unit);
  await rm(values, { recursive: true, force: true });
  await mkdir(values, { recursive: true, mode: 0o700 });

  const lines = ["[Service]"];
  for (const [parameter, value] of Object.entries(parameters).filter(([name]) => isCredentialParameter(name))) {
    const name = parameter.slice(CREDENTIAL_PREFIX.length);
    writeFileAtomic(join(values, name), value, { mode: 0o400, concurrent: true });
    lines.push(`LoadCredential=${name}:${join(values, name)}`);
  }

  await mkdir(dirname(dropIn), { recursive: true });
  writeFileAtomic(dropIn, `${lines.join("\n")}\n`, { mode: 0o644 });
  await reloadSystemd();
}

export async function removeCredentials(unit: string): Promise<void> {
  const { values, dropIn } = pathsOf(unit);
  await rm(values, { recursive: true, force: true });
  await rm(dropIn, { force: true });
  await reloadSystemd();
}
