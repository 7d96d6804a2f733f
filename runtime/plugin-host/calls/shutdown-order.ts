// Leaves the stop of a container or virtual machine to the cluster when the machine shuts down. Such a service runs in
// a scope unit, which systemd would stop at once. So a transient unit is ordered between that scope and the node's
// unit. Unlike a drop-in, a transient unit needs no reload of systemd, and it disappears with the scope.

import { NODE_UNITS, ORDER_UNIT_PREFIX, orderingCycle } from "../../../sdk/systemd/ordering.ts";
import { withDeadline } from "../../os/deadline.ts";
import { ownFacts } from "../../os/files/resource-files.ts";
import { processFacts, procText } from "../../os/processes/proc.ts";
import { runCommand } from "../../os/programs/run.ts";

/** The timeout of the whole ordering. No operation waits for it, and systemctl itself gives up after 25 s. */
const TIMEOUT_MS = 60_000;
const SCOPE = /(?<=\/)(?:libpod|machine)-[^/\n]+\.scope/;
/** The daemons that are needed to stop a virtual machine. */
const GUEST_DAEMONS = ["libvirtd.service", "virtqemud.service", "systemd-machined.service"];

/** Resolves to the output. Rejects unless the program succeeds. */
type Run = (program: string, args: readonly string[]) => Promise<string>;

/**
 * The scope unit of a container or virtual machine. A scope around the node itself belongs to another machine's
 * systemd.
 */
function scopeOf(pid: number | undefined): string | undefined {
  const scope = pid === undefined ? undefined : SCOPE.exec(procText(`${pid}/cgroup`) ?? "")?.[0];
  return scope === undefined || procText("self/cgroup")?.includes(scope) ? undefined : scope;
}

function dependency(name: string, units: readonly string[]): string {
  return `--property=${name}=${units.join(" ").replaceAll("\\", "\\\\")}`;
}

async function orderScope(run: Run, resource: string, pid: number): Promise<void> {
  const scope = scopeOf(pid);
  if (scope === undefined) return;

  const unit = `${ORDER_UNIT_PREFIX}${pid}.service`;
  const systemctl = (args: readonly string[]) => run("systemctl", args);
  if ((await systemctl(["show", "--property=LoadState", unit])).includes("=loaded")) return;

  // A container's parent is conmon, which passes signals on to it.
  const helpers = scope.startsWith("machine-") ? GUEST_DAEMONS : [scopeOf(processFacts(pid)?.parent) ?? scope];
  await run("systemd-run", [
    ...["--no-ask-password", "--no-block", "--collect", "--remain-after-exit"],
    ...[`--unit=${unit}`, `--description=Shutdown order of ${resource}`],
    ...[dependency("BindsTo", [scope]), dependency("After", [scope, ...helpers]), dependency("Before", NODE_UNITS)],
    "true",
  ]);

  const cycle = await orderingCycle(systemctl, unit);
  if (cycle === undefined) return;
  await systemctl(["stop", "--no-block", unit]);
  throw new Error(`That order would close a cycle: ${cycle}. Remove one of these orders.`);
}

/**
 * Orders the resource's scopes at shutdown. `target` is a list of its processes, or the name of its Podman container.
 */
export async function orderAtShutdown(
  resource: string,
  target: readonly number[] | string,
  childEnvironment: Readonly<Record<string, string>>,
): Promise<void> {
  if (ownFacts("/run/systemd/system") === undefined) return;

  await withDeadline(TIMEOUT_MS, async (signal) => {
    const run: Run = async (program, args) =>
      (await runCommand(program, args, {}, { signal, childEnvironment })).stdout;
    const pids =
      typeof target === "string"
        ? [Number(await run("podman", ["container", "inspect", "--format={{.State.Pid}}", "--", target]))]
        : target;
    for (const pid of pids) await orderScope(run, resource, pid);
  });
}
