// Resource agent for a systemd unit. Unlike the class `systemd`, it refuses an enabled unit (systemd would start it on
// several nodes), checks the service's addresses and health, and kills a unit that does not stop in time.

import {
  AgentError,
  backoff,
  type Context,
  checkAll,
  checkUnit,
  defineResourceAgent,
  type PreflightResult,
  pollUntil,
  type ResourcePaths,
  type ResourceReport,
  type ResourceState,
  type Run,
  type RunResult,
  requireReady,
  type Static,
  SystemdUnit,
  serviceChecks,
  Type,
  unitProperty,
  Words,
} from "systole/sdk";
import { CLIENTS_COMMAND, hasClients } from "./shared/connections.ts";
import { portOf } from "./shared/http.ts";

/**
 * A unit of Type=simple is active before its program has done anything. One that fails within this time has not
 * started.
 */
const SETTLE_MS = 200;
/** Recovery does not wait longer for the output of a failed unit. */
const JOURNAL_TIMEOUT_MS = 1_000;
/** Share of the start's timeout after which the start reports what it is waiting for. */
const READY_SHARE = 0.8;

const ADDRESS = { pattern: "^(/.+|.+:\\d{1,5}/(tcp|udp))$", title: "HOST:PORT/tcp, HOST:PORT/udp or a socket's path" };

const parameters = Type.Object({
  unit: Type.String({
    description: "Name of the unit, such as `postfix.service`",
    title: "the name of a systemd unit, such as postfix.service",
    pattern: "^[A-Za-z0-9_][\\w:.@\\\\-]*\\.(service|socket|timer|target|mount|path)$",
  }),
  address: Type.Optional(
    Words("Where the service listens: `HOST:PORT/tcp`, `HOST:PORT/udp` or a Unix socket", { each: ADDRESS }),
  ),
  health: Type.Optional(
    Type.String({ description: "URL that a healthy service answers with a status below 400", pattern: "^https?://" }),
  ),
  expect: Type.Optional(
    Type.String({
      description: "Instead of a URL: the beginning of a healthy reply at the first TCP address or Unix socket",
      minLength: 1,
    }),
  ),
  send: Type.Optional(Type.String({ description: "A line to send before `expect`; by default none" })),
});

const permissions = {
  run: [
    "systemctl show --property=* {unit}",
    "systemctl show --property=* -- ...",
    "systemctl start --no-block -- *",
    "systemctl reload --no-block -- *",
    "systemctl stop --no-block -- ...",
    "systemctl stop --no-block --job-mode=ignore-dependencies -- ...",
    "systemctl kill --signal=SIGTERM -- *",
    "systemctl kill --signal=SIGKILL -- ...",
    "systemctl reset-failed -- ...",
    "systemctl daemon-reload",
    "journalctl --quiet --no-pager --output=cat --lines=5 _SYSTEMD_INVOCATION_ID=*",
    "mkdir -p /run/systemd/system/*.d",
    CLIENTS_COMMAND,
    "cat /proc/locks",
    "stat --format=%i:%n -- ...",
    "dpkg-query --search -- ...",
    "dpkg-query --show --showformat=* -- ...",
    "find -L /proc/*/fd -maxdepth 1 -type f",
    "rpm --query --nosignature --nodigest --queryformat=* -- *",
    "rpm --query --nosignature --nodigest --queryformat=* --file -- ...",
    "rpm --query --nosignature --nodigest --queryformat=* --nomanifest --package -- ...",
  ],
  record: true,
  schedule: true,
  daemon: [],
  net: ["{address}", "{health}"],
  unix: ["{address}"],
  read: ["/proc/stat", "/proc/*/stat", "/sys/fs/cgroup/**", "/run/systemd/system/*.d/*-systole*.conf"],
  write: ["/run/systemd/system/*.d/*-systole*.conf"],
} as const;

/**
 * By unit: the stops that no monitor has confirmed yet. `isTriggered`: another resource that can start the unit, such
 * as its socket, is active.
 */
const unconfirmedStops = new Map<string, { readonly isTriggered: boolean }>();

type Ctx = Context<Static<typeof parameters>, typeof permissions>;

/** Throws if systemd is not running, as in a container that has `systemctl` installed. */
async function systemctl(run: Run, args: readonly string[]): Promise<RunResult> {
  const result = await run("systemctl", args, { allowFailure: true });
  if (result.stderr.includes("not been booted with systemd"))
    throw new AgentError(
      "not-installed",
      "This machine does not run systemd. Use the agent ocf:systole:process to run the program itself.",
    );
  return result;
}

function unitOf({ fs, log, params: { unit }, record, remainingMs, run, schedule, sleep }: Ctx): SystemdUnit {
  return new SystemdUnit(unit, {
    systemctl: (args) => systemctl(run, args),
    journalctl: (args) =>
      Promise.race([
        run("journalctl", args, { allowFailure: true }).then(({ stdout }) => stdout),
        sleep(Math.min(JOURNAL_TIMEOUT_MS, remainingMs() / 2)).then(() => ""),
      ]),
    query: (program, args) => run(program, args, { allowFailure: true }),
    jobRecord: record,
    readText: (path) => fs.readText(path),
    async writeDropIn(directory, path, text) {
      const { code, stderr } = await run("mkdir", ["-p", directory], { allowFailure: true });
      if (code === 0) await fs.writeText(path, text);
      else log.warn(`At a shutdown of this machine, systemd may stop ${unit} before its turn: ${stderr.trim()}`);
      return code === 0;
    },
    remove: (path) => fs.remove(path),
    warn: (text) => log.warn(text),
    progress: (detail) => schedule.progress?.(detail),
  });
}

function checksOf(ctx: Ctx) {
  const { address = [], health, expect, send } = ctx.params;
  const exchange = expect === undefined ? undefined : { expect, send: send === undefined ? "" : `${send}\r\n` };
  const ports = [
    ...address.flatMap((text) => /:(\d+)\/tcp$/.exec(text)?.[1] ?? []),
    ...(health ? [portOf(health)] : []),
  ];

  return serviceChecks(ctx, {
    address,
    health: health ?? exchange,
    // Only dropped connections show a full service. One that leaves them waiting looks the same as one that hangs.
    isFull: async (symptom) => symptom === "dropped" && (await hasClients(ctx.run, ports)),
  });
}

/** What would keep a start from succeeding, apart from the unit's files. */
function checkStart(ctx: Ctx, shown: RunResult): Promise<PreflightResult> {
  const { unit, address = [], health, expect } = ctx.params;
  if (expect !== undefined && (health !== undefined || address.every((text) => text.endsWith("/udp"))))
    throw new AgentError("not-configured", "expect needs a TCP address or a Unix socket in address, and no health.");

  const notReady = `systemd starts ${unit} at each boot, so it could run on several nodes. Run: systemctl disable ${unit}`;
  const isIdle = ["inactive", "failed"].includes(unitProperty(shown, "ActiveState"));
  return checkAll(
    async () => (unitProperty(shown, "UnitFileState") === "enabled" ? { notReady, cause: "local" } : "ready"),
    async () => (isIdle ? await checksOf(ctx).vacancy() : "ready"),
  );
}

/** The node lists the unit's files itself, by the trait `unitParameter`. */
async function paths({ params: { unit }, run }: Ctx): Promise<ResourcePaths> {
  const shown = await systemctl(run, ["show", "--property=LoadState,StateDirectory", unit]);
  if (unitProperty(shown, "LoadState") !== "loaded") return { incomplete: `systemd cannot load ${unit}.` };

  // systemctl quotes the items of a list as a shell would.
  const words = unitProperty(shown, "StateDirectory").match(/"(\\.|[^"\\])*"|\S+/g) ?? [];
  return { data: words.map((word) => `/var/lib/${word.replace(/"|\\(.)/g, "$1")}`) };
}

/** Rejects as soon as the unit has ended. */
async function untilReady(ctx: Ctx): Promise<void> {
  const { unit } = ctx.params;
  const reserveMs = ctx.remainingMs() * (1 - READY_SHARE);

  await ctx.sleep(SETTLE_MS);
  await pollUntil(ctx, { interval: backoff(10, 250) }, async () => {
    const state = await unitOf(ctx).state(ctx);
    if (state === "stopped")
      throw new AgentError("generic", `${unit} does not stay active: it has exited. See: journalctl -u ${unit}`);
    if (state !== "running" && "failed" in state) throw new AgentError("generic", state.failed);

    const problem = await checksOf(ctx).whyNotReady();
    if (problem !== undefined && ctx.remainingMs() < reserveMs)
      throw new AgentError("generic", `${unit} did not become ready in time. Last result: ${problem}`);
    return problem === undefined;
  });
}

async function monitor(ctx: Ctx): Promise<ResourceState | ResourceReport> {
  const { unit } = ctx.params;
  const stop = unconfirmedStops.get(unit);
  // A unit that its trigger has started again runs for the trigger's resource, whose stop ends it.
  const state = stop?.isTriggered ? "stopped" : await unitOf(ctx).state(ctx, checksOf(ctx).health);
  if (state === "stopped") unconfirmedStops.delete(unit);

  if (typeof state === "object" && "failed" in state) return { failed: state.failed, final: state.final === true };
  // Reporting a failure makes the node repeat the stop.
  return stop === undefined || state === "stopped" ? state : { failed: `${unit} was started again after its stop.` };
}

export default defineResourceAgent({
  name: "systemd-unit",
  summary: "Runs a systemd unit",
  traits: { unitParameter: "unit" },
  parameters,
  reloadable: ["address", "health", "expect", "send"],
  permissions,
  timeouts: { monitor: "20s", start: "100s", stop: "100s" },
  monitor,
  strayCheck: (ctx) => unitOf(ctx).describeActive(ctx),
  watch: async (ctx) => unitOf(ctx).ids.map((unit) => ({ unit })),
  paths,
  async preflight(ctx) {
    const shown = await unitOf(ctx).show();
    return await checkAll(
      async () => checkUnit(ctx.params.unit, shown),
      () => checkStart(ctx, shown),
    );
  },
  async start(ctx) {
    unconfirmedStops.delete(ctx.params.unit);
    requireReady(await checkStart(ctx, await unitOf(ctx).show()));
    await unitOf(ctx).start(ctx);
    await untilReady(ctx);
  },
  async reload(ctx, cause) {
    if (cause?.isRequested === true) {
      await unitOf(ctx).reload(ctx);
      return await untilReady(ctx);
    }

    // The reloadable parameters concern only the checks. A typo in them must not cost a healthy service.
    const state = await monitor(ctx);
    if (typeof state === "object" && "failed" in state)
      throw new AgentError("generic", `With the new parameters, its monitor fails: ${state.failed}`);
  },
  async stop(ctx) {
    unconfirmedStops.set(ctx.params.unit, await unitOf(ctx).stop(ctx));
  },
});
