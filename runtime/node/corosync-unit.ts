// Ties the node's systemd unit to corosync.service while Corosync is its backend. The node then leaves the cluster
// before Corosync stops, and returns after it. A node that merely lost its backend would be fenced.
//
// The packaged unit cannot have this dependency: a node with another backend must outlive Corosync, as in a migration.

import { mkdir, readFile, rm, writeFile } from "node:fs/promises";
import { dirname } from "node:path";
import { errorText } from "../os/errors.ts";
import { runTool } from "../os/programs/run.ts";
import type { NodeConfig } from "./config/config.ts";
import { COROSYNC_UNIT, ownUnit, propertyOf, usesCorosync } from "./diagnostics/own-unit.ts";

/** systemctl itself gives up after 25 s. */
const TIMEOUT_MS = 30_000;
const RUNTIME_UNITS = "/run/systemd/system";

const BINDING = `# Written by Systole, whose backend is Corosync
[Unit]
PartOf=${COROSYNC_UNIT}
After=${COROSYNC_UNIT}
`;

const bindingPath = (unit: string): string => `${RUNTIME_UNITS}/${unit}.d/50-corosync.conf`;
const resumptionPath = (unit: string): string => `${RUNTIME_UNITS}/${COROSYNC_UNIT}.d/50-${unit}.conf`;

/**
 * The drop-in that makes the next start of Corosync start the node. A node whose unit was disabled meanwhile stays
 * down: the machine may have gone to Pacemaker.
 */
function resumption(unit: string): string {
  return `# Written by Systole, which has stopped with Corosync. Its next start removes this file.
[Service]
ExecStartPost=-sh -c 'systemctl --quiet is-enabled ${unit} && systemctl --no-block start ${unit}'
`;
}

async function systemctl(...args: readonly string[]): Promise<string> {
  return (await runTool(["systemctl", "--no-ask-password", ...args], { timeoutMs: TIMEOUT_MS })).stdout;
}

function textAt(path: string): Promise<string | undefined> {
  return readFile(path, "utf8").catch(() => undefined);
}

async function putDropIn(path: string, text: string): Promise<void> {
  await mkdir(dirname(path), { recursive: true, mode: 0o755 });
  await writeFile(path, text, { mode: 0o644 });
}

/** Adds or removes the drop-in with the dependency on Corosync. Always removes the drop-in of `resumption`. */
async function updateBinding(unit: string, isWanted: boolean): Promise<void> {
  const unwanted = [resumptionPath(unit), ...(isWanted ? [] : [bindingPath(unit)])];
  const hasUnwanted = (await Promise.all(unwanted.map(textAt))).some((text) => text !== undefined);
  if (!isWanted && !hasUnwanted) return;

  // A node that was started by hand runs in the unit of another service, such as sshd.
  const shown = await systemctl("show", "--property=MainPID,PartOf", unit);
  if (propertyOf(shown, "MainPID") !== `${process.pid}`) return;

  const isMissing = isWanted && !propertyOf(shown, "PartOf").split(" ").includes(COROSYNC_UNIT);
  if (isMissing) await putDropIn(bindingPath(unit), BINDING);
  for (const path of unwanted) await rm(path, { force: true });
  if (isMissing || hasUnwanted) await systemctl("daemon-reload");
}

/** Call before the node joins. Adds or removes the dependency, and resolves with a warning if that fails. */
export async function bindToCorosync(config: Pick<NodeConfig, "transport">): Promise<string | undefined> {
  const unit = ownUnit();
  if (unit === undefined) return undefined;

  try {
    await updateBinding(unit, usesCorosync(config));
    return undefined;
  } catch (error) {
    const advice = usesCorosync(config)
      ? `A restart of Corosync gets this node fenced, unless you add PartOf=${COROSYNC_UNIT} with "systemctl edit ${unit}".`
      : `A stop of Corosync stops this node too, until you delete ${bindingPath(unit)} and run "systemctl daemon-reload".`;
    return `The dependency of ${unit} on Corosync cannot be updated: ${errorText(error)}. ${advice}`;
  }
}

/**
 * Makes the next start of Corosync start the node, if the stop of Corosync has stopped it: `PartOf=` passes on a stop
 * and a restart, but no start. Call after a clean stop. Resolves with a warning if that fails.
 */
export async function resumeWithCorosync(config: Pick<NodeConfig, "transport">): Promise<string | undefined> {
  const unit = ownUnit();
  if (unit === undefined || !usesCorosync(config) || (await textAt(bindingPath(unit))) === undefined) return undefined;

  try {
    const jobs = await systemctl("list-jobs", "--no-legend", "--full", COROSYNC_UNIT, unit, "shutdown.target");
    // The columns of list-jobs are the id, the unit, the type and the state of a job.
    const hasJob = (name: string, type: string) =>
      jobs.split("\n").some((line) => line.trim().split(/\s+/).slice(1, 3).join(" ") === `${name} ${type}`);
    if (!hasJob(COROSYNC_UNIT, "stop") || !hasJob(unit, "stop") || hasJob("shutdown.target", "start")) return undefined;

    await putDropIn(resumptionPath(unit), resumption(unit));
    await systemctl("daemon-reload");
    return undefined;
  } catch (error) {
    return `The next start of Corosync will not start this node: ${errorText(error)}. Run "systemctl start ${unit}" then.`;
  }
}
