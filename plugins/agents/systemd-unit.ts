// A service that systemd starts, by `systemctl`.
//
// systemd must not start it by itself, for then it would run on several nodes: a unit that is enabled is refused. While it runs for the cluster, a drop-in
// keeps systemd from starting it again after a failure, and from stopping it before the node when the machine shuts down: the cluster stops its services
// in their own order.

import {
  AgentError,
  type Context,
  defineResourceAgent,
  planUnitDropIn,
  type ReadFiles,
  type Run,
  type RunResult,
  type Systemctl,
  Type,
  unitStopArguments,
} from "systole/sdk";

const PAUSE_MS = 100;
/** A unit of Type=simple is active before its program has done anything. One that fails within this time has not started. */
const SETTLE_MS = 200;
/** Of the time of a stop, so much is for systemd's own way to do it. */
const PATIENCE = 0.8;

/** `systemctl` where it can do something: in a container, for example, it is there and has nobody to talk to. */
async function systemctl(run: Run, ...words: readonly string[]): Promise<RunResult> {
  const result = await run("systemctl", words, { allowFailure: true });
  if (/not been booted with systemd|Failed to connect to bus/.test(result.stderr))
    throw new AgentError(
      "not-installed",
      "This machine does not run systemd. Use the agent ocf:systole:process to run the program itself.",
    );
  return result;
}

interface Unit {
  readonly load: string;
  readonly active: string;
  readonly sub: string;
  readonly file: string;
  readonly result: string;
  /** Pid of its main process; 0 if it has none. */
  readonly main: string;
}

async function look(run: Run, unit: string): Promise<Unit> {
  const { code, stdout, stderr } = await systemctl(
    run,
    ...["show", "--property=LoadState,ActiveState,SubState,UnitFileState,Result,MainPID", unit],
  );
  // systemctl gives up on a busy systemd after 25 s, whatever the timeout of the operation is.
  if (/Failed to get properties: Connection timed out/.test(stderr)) return await look(run, unit);
  if (code !== 0) throw new AgentError("generic", `systemctl cannot show ${unit}: ${stderr.trim()}`);
  const value = (name: string): string => new RegExp(`^${name}=(.*)$`, "m").exec(stdout)?.[1] ?? "";
  return {
    load: value("LoadState"),
    active: value("ActiveState"),
    sub: value("SubState"),
    file: value("UnitFileState"),
    result: value("Result"),
    main: value("MainPID"),
  };
}

function outputOf(run: Run): Systemctl {
  return async (words) => (await systemctl(run, ...words)).stdout;
}

/** `words`: the unit comes last. */
async function order(run: Run, ...words: readonly string[]): Promise<void> {
  const { code, stderr } = await systemctl(run, ...words);
  if (code === 0) return;
  const advice = `See: journalctl -u ${words.at(-1)}`;
  throw new AgentError("generic", `systemctl ${words.join(" ")} failed: ${stderr.trim()} ${advice}`);
}

const isActive = ({ active }: Unit): boolean => active === "active" || active === "reloading";

const failureOf = (unit: string, { result }: Unit): string =>
  `${unit} has failed (${result}). See: journalctl -u ${unit}`;

/** A process as nobody else is: its pid with its start time. Undefined if it has ended. */
async function processText(fs: ReadFiles, pid: string): Promise<string | undefined> {
  const stat = pid === "0" || pid === "" ? undefined : await fs.readText(`/proc/${pid}/stat`);
  const fields = stat?.slice(stat.lastIndexOf(")") + 2).split(" ") ?? [];
  return fields[19] === undefined || /^[ZXx]/.test(fields[0] ?? "") ? undefined : `${pid} ${fields[19]}`;
}

/** Main processes of units that were active: while one lives, its unit is. Asking systemd costs much more. */
const known = new Map<string, string>();

const permissions = {
  run: [
    "systemctl show --property=* {unit}",
    "systemctl show --property=* -- ...",
    "systemctl start {unit}",
    "systemctl stop {unit}",
    "systemctl stop --job-mode=ignore-dependencies {unit}",
    "systemctl kill --signal=SIGKILL {unit}",
    "systemctl reset-failed {unit}",
    "systemctl daemon-reload",
    "mkdir -p /run/systemd/system/{unit}.d",
  ],
  read: ["/proc/*/stat", "/run/systemd/system/{unit}.d/50-systole.conf"],
  write: ["/run/systemd/system/{unit}.d/50-systole.conf"],
} as const;

type Ctx = Context<{ readonly unit: string }, typeof permissions>;

const dropInOf = (unit: string) => `/run/systemd/system/${unit}.d/50-systole.conf`;

async function takeOver({ fs, log, params: { unit }, run }: Ctx): Promise<void> {
  const { text, warning } = await planUnitDropIn(outputOf(run), unit);
  if (warning !== undefined) log.warn(warning);
  if ((await fs.readText(dropInOf(unit))) === text) return;
  const made = await run("mkdir", ["-p", `/run/systemd/system/${unit}.d`], { allowFailure: true });
  if (made.code !== 0) {
    // A node that is not root may be allowed to start units all the same.
    log.warn(`At a shutdown of this machine, systemd may stop ${unit} before its turn: ${made.stderr.trim()}`);
    return;
  }
  await fs.writeText(dropInOf(unit), text);
  await systemctl(run, "daemon-reload");
}

/** Before the stop: while the node itself is being stopped, a unit that is ordered after it would wait for it, and it for the unit. */
async function giveBack({ fs, params: { unit }, run }: Ctx): Promise<void> {
  if ((await fs.readText(dropInOf(unit))) === undefined) return;
  await fs.remove(dropInOf(unit));
  await systemctl(run, "daemon-reload");
}

/** Stops it by force when its time is nearly over: otherwise the whole node would be fenced. */
async function stopInTime({ log, params: { unit }, remainingMs, run, sleep }: Ctx): Promise<void> {
  let isDone = false;
  const force = async (): Promise<void> => {
    await sleep(remainingMs() * PATIENCE);
    if (isDone) return;
    log.warn(`${unit} does not stop in time, so its processes are killed.`);
    await run("systemctl", ["kill", "--signal=SIGKILL", unit], { allowFailure: true });
  };
  // It ends with the call at the latest.
  if (Number.isFinite(remainingMs())) force().catch(() => undefined);
  await order(run, ...(await unitStopArguments(outputOf(run), unit)));
  isDone = true;
}

export default defineResourceAgent({
  name: "systemd-unit",
  summary: "Runs a service that systemd knows",
  parameters: Type.Object({
    unit: Type.String({
      description: "Name of the unit, such as `postfix.service`",
      title: "the name of a systemd unit, such as postfix.service",
      pattern: "^[A-Za-z0-9_][\\w:.@\\\\-]*\\.(service|socket|timer|target|mount|path)$",
    }),
  }),
  permissions,
  timeouts: { monitor: "20s", start: "100s", stop: "100s" },
  async monitor({ fs, params, run }) {
    const before = known.get(params.unit);
    if (before !== undefined && (await processText(fs, before.split(" ")[0] ?? "")) === before) return "running";
    known.delete(params.unit);
    const state = await look(run, params.unit);
    const { load, active, sub, result, main } = state;
    const now = active === "active" ? await processText(fs, main) : undefined;
    if (now !== undefined) known.set(params.unit, now);
    if (isActive(state)) return "running";
    if (active === "inactive" || load === "not-found") return "stopped";
    // What has failed has no process any more; systemd keeps the failure until the next start.
    if (active === "failed") return { failed: failureOf(params.unit, state), final: true };
    return { failed: `systemd says that ${params.unit} is ${active} (${sub}, ${result})` };
  },
  async start(ctx) {
    const { params, run, sleep } = ctx;
    const { unit } = params;
    const { load, file } = await look(run, unit);
    if (load === "not-found") throw new AgentError("not-installed", `This node has no unit ${unit}.`);
    if (load === "masked")
      throw new AgentError("not-installed", `${unit} is masked on this node. Run: systemctl unmask ${unit}`);
    if (file === "enabled")
      throw new AgentError(
        "arguments",
        `systemd starts ${unit} at each boot, so it could run on several nodes. Run: systemctl disable ${unit}`,
      );
    await takeOver(ctx);
    await order(run, "start", unit);
    await sleep(SETTLE_MS);
    let now = await look(run, unit);
    for (; now.active === "activating" || now.active === "deactivating"; now = await look(run, unit))
      await sleep(PAUSE_MS);
    if (now.active === "failed") throw new AgentError("generic", failureOf(unit, now));
    if (!isActive(now))
      throw new AgentError(
        "generic",
        `${unit} does not stay active: it has ended, or a condition in its file is not met. See: journalctl -u ${unit}`,
      );
  },
  async stop(ctx) {
    const { params, run, sleep } = ctx;
    const { unit } = params;
    known.delete(unit);
    // What runs goes on running when its file is removed.
    const { load, active: before } = await look(run, unit);
    if (load === "not-found" && before === "inactive") return;
    await giveBack(ctx);
    await stopInTime(ctx);
    while ((await look(run, unit)).active === "deactivating") await sleep(PAUSE_MS);
    // A unit that had failed says so until it is told to forget it, and nothing of it runs.
    if ((await look(run, unit)).active === "failed") await order(run, "reset-failed", unit);
  },
});
