// Passes secrets to a unit as systemd credentials, tells systemd of changed unit files, and asks what a reload applies.
//
// The values lie in a memory file system, for root alone, from the start of the unit until its stop. A drop-in names
// their paths, from which systemd copies them for the service. Source: "Credentials" in systemd.exec(5).

import { mkdir, rm } from "node:fs/promises";
import { dirname, join } from "node:path";
import { ALL_FILES, CREDENTIAL_PREFIX, FILE_PREFIX, isCredentialParameter } from "../../model/files/parameters.ts";
import { writeFileAtomic } from "../../os/atomic-file.ts";
import { ownFacts } from "../../os/files/resource-files.ts";
import { runCommand, runTool } from "../../os/programs/run.ts";
import { SYSTEM_PATHS } from "../classes/service-common.ts";

/** systemd reads all units again, which takes seconds on a busy machine. */
const RELOAD_TIMEOUT_MS = 90_000;
const ENVIRONMENT_FILE = /(?<=^EnvironmentFiles=).*(?= \(ignore_errors=)/gm;
/** From the first to the last wildcard. A space counts as one, because it separates the names in the history. */
const WILDCARDS = /[*?[ ](.*[*?\] ])?/;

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

/** The parameters of the files that a reload of the unit would not apply, as `appliesAtStart` reads them. */
export async function unreloadableFiles(unit: string, signal: AbortSignal): Promise<string[]> {
  const words = ["show", "--property=CanReload,EnvironmentFiles", "--", unit];
  const { stdout } = await runCommand("systemctl", words, {}, { signal, childEnvironment: {} });
  if (/^CanReload=no$/m.test(stdout)) return [ALL_FILES];
  return (stdout.match(ENVIRONMENT_FILE) ?? []).map((path) => `${FILE_PREFIX}${path.replace(WILDCARDS, "*")}`);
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
  // Not awaited: a busy systemd must not cost the stop its timeout.
  reloadSystemd().catch(() => undefined);
}
