// Resource agent that runs commands when its role changes, like the notify scripts of keepalived. Run it as a
// promotable clone whose promoted role follows a virtual IP.
//
// The commands run in the background, so none can fail or delay an operation. A sleeping process marks where the agent
// is active, so that its state ends with the machine and survives a restart of Systole.

import { type Context, defineResourceAgent, isAgentError, type Static, Type } from "systole/sdk";

const command = (when: string) => Type.Optional(Type.String({ description: `Command for \`sh -c\` ${when}` }));
const names = (description: string) =>
  Type.Optional(Type.Array(Type.String({ pattern: "^[^\\s/]+$" }), { description }));

const parameters = Type.Object({
  onMaster: command("at a promotion"),
  onBackup: command("at a start or demotion without a fault, and at the end of a fault"),
  onFault: command("when an unpromoted instance has a fault"),
  onStop: command("at a stop"),
  onChange: command("after each of these. It gets the state and `priority` as further arguments"),
  priority: Type.Integer({ description: "The last argument of `onChange`", default: 0 }),
  user: Type.Optional(Type.String({ description: "User to run as; by default the node's, usually root" })),
  checks: names("Node attributes whose value 0 is a fault"),
  reversedChecks: names("Node attributes whose value 1 is a fault"),
  devices: names("Network interfaces whose lack of a carrier is a fault"),
});

const permissions = {
  run: ["sh -c *"],
  user: ["{user}"],
  daemon: ["sleep infinity"],
  read: ["/sys/class/net/{devices}/operstate"],
  attributes: ["{checks}", "{reversedChecks}"],
  promotionScore: true,
  schedule: true,
} as const;

type Ctx = Context<Static<typeof parameters>, typeof permissions>;

const COMMANDS = { MASTER: "onMaster", BACKUP: "onBackup", FAULT: "onFault", STOP: "onStop" } as const;
/** State key: the state that the commands were told last. */
const STATE_KEY = "state";
/** State key: the pid of the shell that runs the last command. */
const QUEUE_KEY = "queue";
/** All nodes are equal: a colocation chooses among them. */
const SCORE = 1;
/** The timeout of the launcher, which only forks. Two such timeouts fit into any operation. */
const LAUNCH_TIMEOUT_MS = 5_000;

/**
 * Forks a shell that waits for its predecessor (for at most 60 s), starts the command, and ends with it or after 5 s.
 * That keeps the order of commands without letting one that hangs stop the rest. `follow` waits for such a shell to
 * exit, and takes a pid and tenths of a second. It recognises these shells by their arguments, which a zombie or
 * another process with that pid lacks.
 */
const LAUNCHER = [
  'follow() { n=0; while grep -qs SYSTOLE_NOTIFY "/proc/$1/cmdline" && [ $((n += 1)) -le "$2" ]; do sleep 0.1; done; };',
  'notify() { (eval "$SYSTOLE_NOTIFY") || logger -p daemon.warning -t systole "$SYSTOLE_LABEL has exited with $?."; :; };',
  '(follow "$SYSTOLE_PREVIOUS" 600; notify & follow $! 50) </dev/null >/dev/null 2>&1 &',
  'echo $!; follow $! "$SYSTOLE_WAIT"',
].join(" ");

async function launch({ log, params, resource, run, state }: Ctx, text: string, next: string): Promise<void> {
  const env = {
    SYSTOLE_NOTIFY: text,
    SYSTOLE_LABEL: `A command of ${resource} for ${next}`,
    SYSTOLE_PREVIOUS: (await state.get(QUEUE_KEY)) ?? "0",
    // At a stop, wait up to a second for the command, because the machine may be about to shut down.
    SYSTOLE_WAIT: next === "STOP" ? "10" : "0",
  };
  const user = params.user === undefined ? {} : { user: params.user };

  try {
    const { stdout } = await run("sh", ["-c", LAUNCHER], { env, timeoutMs: LAUNCH_TIMEOUT_MS, ...user });
    await state.set(QUEUE_KEY, stdout.trim(), { lazy: true });
  } catch (error) {
    if (!isAgentError(error)) throw error;
    log.warn(`A command for ${next} was not started: ${error.message}`);
  }
}

async function enter(ctx: Ctx, next: keyof typeof COMMANDS): Promise<void> {
  const { log, params, state } = ctx;
  if (((await state.get(STATE_KEY)) ?? "STOP") === next) return;

  log.info(`Entering the state ${next}.`);
  const commands = [params[COMMANDS[next]], params.onChange && `${params.onChange} ${next} ${params.priority}`];
  for (const text of commands) if (text) await launch(ctx, text, next);
  await state.set(STATE_KEY, next);
}

async function enterUnpromoted(ctx: Ctx): Promise<void> {
  const { checks = [], reversedChecks = [], devices = [] } = ctx.params;
  const linkState = async (device: string) => (await ctx.fs.readText(`/sys/class/net/${device}/operstate`)) ?? "";
  const faults = await Promise.all([
    ...checks.map(async (name) => (await ctx.attributes.get(name)) === "0"),
    ...reversedChecks.map(async (name) => (await ctx.attributes.get(name)) === "1"),
    ...devices.map(async (device) => !/^(up|unknown)/.test(await linkState(device))),
  ]);
  await enter(ctx, faults.includes(true) ? "FAULT" : "BACKUP");
}

async function isActive({ daemon }: Ctx): Promise<boolean> {
  return (await daemon.adopt()).identity !== undefined;
}

export default defineResourceAgent({
  name: "script-notify",
  summary: "Runs commands when its role changes, like the notify scripts of keepalived",
  traits: { stateless: true, supplies: "service" },
  parameters,
  reloadable: Object.keys(parameters.properties),
  permissions,
  timeouts: { monitor: "20s", start: "20s", stop: "20s", promote: "20s", demote: "20s" },
  async monitor(ctx) {
    const { identity, leftBehind } = await ctx.daemon.adopt();
    if (identity === undefined)
      return leftBehind.length === 0 ? "stopped" : { failed: `pids ${leftBehind.join(", ")} are left behind` };

    await ctx.promotionScore(SCORE);
    if ((await ctx.state.get(STATE_KEY)) === "MASTER") return "promoted";

    if ((await ctx.schedule.intervalMs()) > 0) await enterUnpromoted(ctx);
    return "running";
  },
  async start(ctx) {
    if (await isActive(ctx)) return;

    // A crash of the machine leaves its last state behind.
    await ctx.state.remove(STATE_KEY);
    await ctx.daemon.start("sleep", ["infinity"]);
    await ctx.promotionScore(SCORE);
    await enterUnpromoted(ctx);
  },
  async stop(ctx) {
    await ctx.daemon.stop();
    await enter(ctx, "STOP");
  },
  promotion: {
    async promote(ctx) {
      if (!(await isActive(ctx))) throw new Error("It does not run, so it cannot be promoted.");
      if ((await ctx.state.get(STATE_KEY)) === "FAULT") await enter(ctx, "BACKUP");
      await enter(ctx, "MASTER");
    },
    async demote(ctx) {
      if ((await ctx.state.get(STATE_KEY)) === "MASTER") await enterUnpromoted(ctx);
    },
  },
});
