// Starts the local PostgreSQL server, as a standby or as a primary.

import { AgentError, pollUntil, type RunResult } from "systole/sdk";
import { recordRestart } from "../shared/replication/contact.ts";
import type { Notice } from "../shared/replication/peers.ts";
import { forgetPrimaryStart } from "./examination.ts";
import { dataVersion, hasFile, isReady, readControl } from "./files.ts";
import { isDamaged } from "./health/condition.ts";
import { staleLockEnvironment } from "./lock-files.ts";
import type { Ctx } from "./parameters.ts";
import { userFiles } from "./user-files.ts";

const TARGETS = ["", "_lsn", "_name", "_time", "_xid"].map((suffix) => `recovery_target${suffix}`);
/**
 * The settings of each standby. They clear any recovery target, which would end a promotion early and discard the
 * commits after it. They are passed as options, which do not stay with the data.
 */
export const STANDBY_SETTINGS = {
  ...Object.fromEntries(TARGETS.map((name) => [name, ""])),
  recovery_target_timeline: "latest",
  hot_standby: "on",
};
const STANDBY_OPTIONS = Object.entries(STANDBY_SETTINGS).map(([name, value]) => `--${name}=${value}`);
/** State key: the modification time of the control file before the last start. */
const CONTROL_TIME = "control-time";
/** State key: the `Installation` of the last start. */
export const LAUNCHED_WITH = "launched-with";
const POLL_MS = 10;

/** The arguments that name the configuration file, if the parameter is set: `prefix`, and then `option=FILE`. */
export function configurationFile({ params }: Ctx, prefix: readonly string[], option: string): readonly string[] {
  return params.configuration === undefined ? [] : [...prefix, `${option}=${params.configuration}`];
}

/** Runs `postgres -C`, which reads the configuration files and prints one setting. */
export async function querySetting(ctx: Ctx, name: string): Promise<RunResult> {
  const { binaries, dataDirectory, user } = ctx.params;
  const args = ["-C", name, "-D", dataDirectory, ...configurationFile(ctx, ["-c"], "config_file")];
  return await ctx.run(`${binaries}/postgres`, args, { user, allowFailure: true });
}

/** The value of a setting in the configuration files. Empty if they are invalid, which the start then reports. */
export async function configuredValue(ctx: Ctx, name: string): Promise<string> {
  return (await querySetting(ctx, name)).stdout.trim();
}

/** Whether the data was restored for a point-in-time recovery that has not run yet. */
export async function awaitsTargetedRecovery(ctx: Ctx): Promise<boolean> {
  if (!(await hasFile(ctx, "recovery.signal"))) return false;
  return (await Promise.all(TARGETS.map((name) => configuredValue(ctx, name)))).some((value) => value !== "");
}

/**
 * Options that raise limits such as `max_connections` to the primary's values, which the control file has. A standby
 * refuses to start with lower ones.
 */
export async function raisedLimits(ctx: Ctx): Promise<readonly string[]> {
  const options = [...(await readControl(ctx)).limits].map(async ([name, needed]) =>
    Number.parseInt(await configuredValue(ctx, name), 10) < needed ? [`--${name}=${needed}`] : [],
  );
  return (await Promise.all(options)).flat();
}

async function controlTime({ fs, params }: Ctx): Promise<string> {
  return `${(await fs.stat(`${params.dataDirectory}/global/pg_control`))?.modifiedAtMs}`;
}

/** Whether the last server got as far as its recovery, so that its configuration was valid. */
export async function hasWrittenControl(ctx: Ctx): Promise<boolean> {
  return (await controlTime(ctx)) !== (await ctx.state.get(CONTROL_TIME));
}

/** What a primary publishes for the other nodes: its version, its port, and any damage. */
export async function serverNotice(ctx: Ctx): Promise<Pick<Notice, "server" | "condition">> {
  const version = await dataVersion(ctx);
  return {
    ...(version !== undefined && { server: { version, port: ctx.params.port } }),
    ...((await isDamaged(ctx)) && { condition: "damaged" }),
  };
}

/** Stores the values that a running server keeps, whatever is installed or configured later. */
export async function recordInstallation({ params, state }: Ctx): Promise<void> {
  const { binaries, configuration, port, socket } = params;
  await state.set(LAUNCHED_WITH, JSON.stringify({ binaries, configuration, port, socket }));
}

export function serverArguments(ctx: Ctx): string[] {
  const { dataDirectory, port } = ctx.params;
  return ["-D", dataDirectory, "-p", `${port}`, ...configurationFile(ctx, ["-c"], "config_file")];
}

async function launch(ctx: Ctx, options: readonly string[]): Promise<void> {
  const { binaries, user } = ctx.params;
  await recordInstallation(ctx);
  await ctx.state.set(CONTROL_TIME, await controlTime(ctx));
  await forgetPrimaryStart(ctx);
  await recordRestart(ctx);

  const args = [...serverArguments(ctx), ...options];
  await ctx.daemon.start(`${binaries}/postgres`, args, { user, env: await staleLockEnvironment(ctx) });
}

/** Does not wait for readiness. `options`: additional arguments, which must include `raisedLimits`. */
export async function startStandby(ctx: Ctx, options: readonly string[]): Promise<void> {
  const { dataDirectory } = ctx.params;
  await userFiles(ctx).createFile(`${dataDirectory}/standby.signal`);
  // Remove recovery.signal, which a promotion would leave behind.
  if (await hasFile(ctx, "recovery.signal")) await userFiles(ctx).unlink(`${dataDirectory}/recovery.signal`);
  await launch(ctx, [...STANDBY_OPTIONS, ...options]);
}

/** Only for the node that the record names as the primary. Does not wait for readiness. */
export async function startPrimary(ctx: Ctx): Promise<void> {
  await userFiles(ctx).unlink(`${ctx.params.dataDirectory}/standby.signal`);
  await launch(ctx, []);
}

/**
 * The error for a server that has exited. It names a full disk itself, because `ended` quotes only the server's last
 * lines, which follow the cause.
 */
export function exitError(ended: string, output = ""): AgentError {
  const cause = output.includes("No space left on device") ? "Its disk is full. Free disk space. " : "";
  return new AgentError("generic", `${cause}${ended}.`);
}

export async function rejectIfExited({ daemon }: Ctx): Promise<void> {
  const { identity, ended = "PostgreSQL exited", output } = await daemon.adopt();
  if (identity === undefined) throw exitError(ended, output);
}

/** Waits until the server accepts connections. */
export async function untilReady(ctx: Ctx): Promise<void> {
  await pollUntil(ctx, { interval: POLL_MS }, async () => {
    await rejectIfExited(ctx);
    return await isReady(ctx);
  });
}
