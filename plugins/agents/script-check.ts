// Resource agent that runs a command at each monitor, and publishes the result as a node attribute, for location rules.
// Run it as a clone.
//
// A failing command is no resource failure: the attribute drops, and the rules move resources. A sleeping process marks
// where the agent is active, so that it dies with the machine and survives a restart of Systole.

import {
  type Context,
  Duration,
  defineResourceAgent,
  isAgentError,
  quotedOutput,
  type Static,
  Type,
} from "systole/sdk";

const parameters = Type.Object({
  command: Type.String({ description: "Command for `sh -c`. Exit code 0 is a success", minLength: 1 }),
  attribute: Type.String({
    description: "Name of the node attribute, which is 1 while the check succeeds and 0 while it fails",
    title: "the name of an attribute: letters, digits, hyphens and dots",
    pattern: "^[A-Za-z_][\\w.-]{0,127}$",
  }),
  user: Type.Optional(Type.String({ description: "User to run as; by default the node's, usually root" })),
  timeout: Duration("A command that takes longer is killed, and has failed", { defaultMs: 10_000, minimumMs: 1 }),
  rise: Type.Integer({ description: "Consecutive successes that end a failure", default: 1, minimum: 1 }),
  fall: Type.Integer({ description: "Consecutive failures after which the check fails", default: 1, minimum: 1 }),
});

const permissions = {
  run: ["sh -c *"],
  user: ["{user}"],
  daemon: ["sleep infinity"],
  attributes: ["{attribute}"],
} as const;

type Ctx = Context<Static<typeof parameters>, typeof permissions>;

/** State key: the published value, and how many results in a row have contradicted it: `1 0`. */
const STANDING = "standing";
/** Time reserved for publishing the result. */
const RESERVE_MS = 1_000;

/** Why the command failed; undefined if it succeeded. */
async function failureOf({ params, remainingMs, run }: Ctx): Promise<string | undefined> {
  const timeoutMs = Math.max(1, Math.min(params.timeout, remainingMs() - RESERVE_MS));
  const user = params.user === undefined ? {} : { user: params.user };
  try {
    const { code, stdout, stderr } = await run("sh", ["-c", 'eval "$SYSTOLE_CHECK"'], {
      // As an argument, the command would be in the process list, where `pgrep -f NAME` always finds it.
      env: { SYSTOLE_CHECK: params.command },
      allowFailure: true,
      timeoutMs,
      ...user,
    });
    return code === 0 ? undefined : `exit code ${code}${quotedOutput(stderr || stdout)}`;
  } catch (error) {
    // A timeout, or too much output.
    if (isAgentError(error) && error.code === "generic") return error.message;
    throw error;
  }
}

/** Runs the command, and returns whether the check succeeds. Without a `standing`, this result decides. */
async function check(ctx: Ctx, standing: string | undefined): Promise<boolean> {
  const { attributes, log, params, state } = ctx;
  const failure = await failureOf(ctx);
  const result = failure === undefined ? "1" : "0";

  const [published = result, count = "0"] = standing?.split(" ") ?? [];
  const streak = result === published ? 0 : Number(count) + 1;
  const hasTurned = streak >= (failure === undefined ? params.rise : params.fall);
  const value = hasTurned ? result : published;

  if (failure !== undefined && (hasTurned || standing === undefined)) log.warn(`The check fails: ${failure}`);
  else if (hasTurned) log.info("The check succeeds again.");

  // Only changes are stored, so that a steady check does not write to the disk.
  const next = `${value} ${hasTurned ? 0 : streak}`;
  if (next !== standing) await state.set(STANDING, next);
  await attributes.set(params.attribute, value);
  return value === "1";
}

export default defineResourceAgent({
  name: "script-check",
  summary: "Publishes the result of a command as a node attribute",
  traits: { stateless: true, passive: true, supplies: "service" },
  parameters,
  reloadable: ["command", "user", "timeout", "rise", "fall"],
  permissions,
  timeouts: { monitor: "30s", start: "30s", stop: "20s" },
  async monitor(ctx) {
    const { identity, leftBehind } = await ctx.daemon.adopt();
    if (identity === undefined)
      return leftBehind.length === 0 ? "stopped" : { failed: `pids ${leftBehind.join(", ")} are left behind` };

    if (await check(ctx, await ctx.state.get(STANDING))) return "running";
    return {
      state: "running",
      degraded: `The check fails, so ${ctx.params.attribute} is 0. The node's log has its output.`,
    };
  },
  async start(ctx) {
    await check(ctx, undefined);
    await ctx.daemon.start("sleep", ["infinity"]);
  },
  async stop({ attributes, daemon, params, state }) {
    await daemon.stop();
    await attributes.remove(params.attribute);
    await state.remove(STANDING);
  },
});
