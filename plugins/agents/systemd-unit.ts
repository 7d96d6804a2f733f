// Resource agent for a systemd unit. Unlike the class `systemd`, it refuses an enabled unit (systemd would start it on
// several nodes), verifies that a started unit stays active, and kills a unit that does not stop in time.

import {
  AgentError,
  type Context,
  checkUnit,
  defineResourceAgent,
  type ResourcePaths,
  type Run,
  type RunResult,
  SystemdUnit,
  Type,
  unitProperty,
} from "systole/sdk";

const POLL_MS = 100;
/**
 * A unit of Type=simple is active before its program has done anything. One that fails within this time has not
 * started.
 */
const SETTLE_MS = 200;
/** Recovery does not wait longer for the output of a failed unit. */
const JOURNAL_TIMEOUT_MS = 1_000;
/** Share of the stop timeout after which the unit is killed. */
const GRACEFUL_STOP_SHARE = 0.8;

/** Throws if systemd is not running, as in a container that has `systemctl` installed. */
async function systemctl(run: Run, args: readonly string[]): Promise<RunResult> {
  const result = await run("systemctl", args, { allowFailure: true });
  if (/not been booted with systemd|Failed to connect to bus/.test(result.stderr))
    throw new AgentError(
      "not-installed",
      "This machine does not run systemd. Use the agent ocf:systole:process to run the program itself.",
    );
  return result;
}

/** Throws on failure. The unit is the last argument. */
async function control(run: Run, args: readonly string[]): Promise<void> {
  const { code, stderr } = await systemctl(run, args);
  if (code === 0) return;
  const advice = `See: journalctl -u ${args.at(-1)}`;
  throw new AgentError("generic", `systemctl ${args.join(" ")} failed: ${stderr.trim()} ${advice}`);
}

function parseState(unit: string, shown: RunResult) {
  if (shown.code !== 0) throw new AgentError("generic", `systemctl cannot show ${unit}: ${shown.stderr.trim()}`);
  const active = unitProperty(shown, "ActiveState");
  const result = unitProperty(shown, "Result");
  return {
    load: unitProperty(shown, "LoadState"),
    active,
    isActive: ["active", "reloading", "refreshing"].includes(active),
    file: unitProperty(shown, "UnitFileState"),
    detail: `${unitProperty(shown, "SubState")}, ${result}`,
    shown,
  };
}

function enabledWarning(unit: string): string {
  return `systemd starts ${unit} at each boot, so it could run on several nodes. Run: systemctl disable ${unit}`;
}

const permissions = {
  run: [
    "systemctl show --property=* {unit}",
    "systemctl show --property=* -- ...",
    "systemctl start {unit}",
    "systemctl stop {unit}",
    "systemctl stop --job-mode=ignore-dependencies {unit}",
    "systemctl kill --signal=SIGTERM {unit}",
    "systemctl kill --signal=SIGKILL {unit}",
    "systemctl reset-failed {unit}",
    "systemctl daemon-reload",
    "journalctl --quiet --no-pager --output=cat --lines=5 _SYSTEMD_INVOCATION_ID=*",
    "mkdir -p /run/systemd/system/{unit}.d",
  ],
  read: ["/proc/*/stat", "/sys/fs/cgroup/**", "/run/systemd/system/{unit}.d/50-systole.conf"],
  write: ["/run/systemd/system/{unit}.d/50-systole.conf"],
} as const;

type Ctx = Context<{ readonly unit: string }, typeof permissions>;

function unitOf({ fs, log, params: { unit }, remainingMs, run, sleep }: Ctx): SystemdUnit {
  return new SystemdUnit(unit, {
    systemctl: (args) => systemctl(run, args),
    journalctl: (args) =>
      Promise.race([
        run("journalctl", args, { allowFailure: true }).then(({ stdout }) => stdout),
        sleep(Math.min(JOURNAL_TIMEOUT_MS, remainingMs() / 2)).then(() => ""),
      ]),
    readText: (path) => fs.readText(path),
    async writeDropIn(directory, path, text) {
      const { code, stderr } = await run("mkdir", ["-p", directory], { allowFailure: true });
      if (code === 0) await fs.writeText(path, text);
      else log.warn(`At a shutdown of this machine, systemd may stop ${unit} before its turn: ${stderr.trim()}`);
      return code === 0;
    },
    remove: (path) => fs.remove(path),
    warn: (text) => log.warn(text),
  });
}

const readState = async (ctx: Ctx) => parseState(ctx.params.unit, await unitOf(ctx).show());

async function hasProcesses(ctx: Ctx): Promise<boolean> {
  return await unitOf(ctx).hasProcesses((await readState(ctx)).shown);
}

/** The node lists the unit's files itself, by the trait `unitParameter`. */
async function paths({ params: { unit }, run }: Ctx): Promise<ResourcePaths> {
  const shown = await systemctl(run, ["show", "--property=LoadState,StateDirectory", unit]);
  if (unitProperty(shown, "LoadState") !== "loaded") return { incomplete: `systemd cannot load ${unit}.` };

  // systemctl quotes the items of a list as a shell would.
  const words = unitProperty(shown, "StateDirectory").match(/"(\\.|[^"\\])*"|\S+/g) ?? [];
  return { data: words.map((word) => `/var/lib/${word.replace(/"|\\(.)/g, "$1")}`) };
}

/** Waits for the processes that have outlived the unit. They may still be saving data. */
async function endProcesses(ctx: Ctx): Promise<void> {
  const {
    params: { unit },
    run,
    sleep,
  } = ctx;
  if (!(await hasProcesses(ctx))) return;

  // In the mode control-group, systemd has signalled them all, and some programs give up their clean stop at a second
  // signal.
  const mode = unitProperty(await systemctl(run, ["show", "--property=KillMode", unit]), "KillMode");
  if (mode === "process" || mode === "none") await systemctl(run, ["kill", "--signal=SIGTERM", unit]);
  while (await hasProcesses(ctx)) await sleep(POLL_MS);
}

/** Kills the unit shortly before the timeout, because a failed stop gets the node fenced. */
async function stopInTime(ctx: Ctx, args: readonly string[] | undefined): Promise<void> {
  const {
    log,
    params: { unit },
    remainingMs,
    run,
    sleep,
  } = ctx;
  let isDone = false;
  const force = async (): Promise<void> => {
    await sleep(remainingMs() * GRACEFUL_STOP_SHARE);
    if (isDone) return;
    log.warn(`${unit} does not stop in time, so its processes are killed.`);
    await run("systemctl", ["kill", "--signal=SIGKILL", unit], { allowFailure: true });
  };
  // The sleep is aborted when the call ends.
  if (Number.isFinite(remainingMs())) force().catch(() => undefined);
  if (args !== undefined) await control(run, args);
  while ((await readState(ctx)).active === "deactivating") await sleep(POLL_MS);
  await endProcesses(ctx);
  isDone = true;
}

export default defineResourceAgent({
  name: "systemd-unit",
  summary: "Runs a systemd unit",
  traits: { unitParameter: "unit" },
  parameters: Type.Object({
    unit: Type.String({
      description: "Name of the unit, such as `postfix.service`",
      title: "the name of a systemd unit, such as postfix.service",
      pattern: "^[A-Za-z0-9_][\\w:.@\\\\-]*\\.(service|socket|timer|target|mount|path)$",
    }),
  }),
  permissions,
  timeouts: { monitor: "20s", start: "100s", stop: "100s" },
  async monitor(ctx) {
    const { unit } = ctx.params;
    const shown = await unitOf(ctx).monitor(ctx.placement);
    if (shown === "running") return shown;
    const { load, active, isActive, detail } = parseState(unit, shown);
    if (isActive) return "running";
    if (active === "inactive" && (await unitOf(ctx).hasProcesses(shown)))
      return { failed: `${unit} is inactive, but processes of it still run. See: systemctl status ${unit}` };
    if (active === "inactive" || (load === "not-found" && !(await unitOf(ctx).hasProcesses(shown)))) return "stopped";
    // systemd keeps the failure until the next start.
    if (active === "failed") return { failed: await unitOf(ctx).describeFailure(shown), final: true };
    return { failed: `systemd says that ${unit} is ${active} (${detail})` };
  },
  watch: async (ctx) => [{ unit: unitOf(ctx).id }],
  paths,
  async preflight(ctx) {
    const { unit } = ctx.params;
    const shown = await unitOf(ctx).show();
    if (unitProperty(shown, "UnitFileState") === "enabled") return { notReady: enabledWarning(unit), cause: "local" };
    return checkUnit(unit, shown);
  },
  async start(ctx) {
    const { params, run, sleep } = ctx;
    const { unit } = params;
    const { load, file } = await readState(ctx);
    if (load === "not-found") throw new AgentError("not-installed", `This node has no unit ${unit}.`);
    if (load === "masked")
      throw new AgentError("not-installed", `${unit} is masked on this node. Run: systemctl unmask ${unit}`);
    if (file === "enabled") throw new AgentError("arguments", enabledWarning(unit));
    await control(run, await unitOf(ctx).prepareStart()).catch(async (error: unknown) => {
      // The unit's state says more than the job's result.
      const { active, shown } = await readState(ctx);
      throw active === "failed" ? new AgentError("generic", await unitOf(ctx).describeFailure(shown)) : error;
    });
    await sleep(SETTLE_MS);
    let now = await readState(ctx);
    for (; now.active === "activating" || now.active === "deactivating"; now = await readState(ctx))
      await sleep(POLL_MS);
    if (now.active === "failed") throw new AgentError("generic", await unitOf(ctx).describeFailure(now.shown));
    if (!now.isActive)
      throw new AgentError(
        "generic",
        `${unit} does not stay active: it has exited, or a condition in its file is not met. See: journalctl -u ${unit}`,
      );
  },
  async stop(ctx) {
    const { params, run } = ctx;
    const { unit } = params;
    // A unit keeps running when its file is removed.
    const { load, active: before } = await readState(ctx);
    await stopInTime(ctx, load === "not-found" && before === "inactive" ? undefined : await unitOf(ctx).prepareStop());
    // A failed unit stays in that state until it is reset, although nothing of it runs.
    if ((await readState(ctx)).active === "failed") await control(run, ["reset-failed", unit]);
  },
});
