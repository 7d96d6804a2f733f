// A correct agent for daemon.mjs, into which the parameter `mistake` plants faults.

import { type Context, checkFile, defineResourceAgent, findCopies, pollUntil, type Static, Type } from "systole/sdk";

const parameters = Type.Object({
  program: Type.String({ description: "The path of Node.js" }),
  script: Type.String({ description: "The server" }),
  configuration: Type.String({ description: "Its configuration" }),
  port: Type.Integer({ description: "Its port" }),
  mistake: Type.String({ description: "The planted faults", default: "" }),
});

const permissions = {
  daemon: ["{program} {script} {configuration}"],
  run: ["echo ok", "pkill -f {script}", "kill ...", "setsid ...", "touch /run/wanted"],
  net: ["127.0.0.1:{port}/tcp"],
  read: ["{configuration}"],
} as const;

type Ctx = Context<Static<typeof parameters>, typeof permissions>;

let isStarted = false;

async function rawReply({ params, tcp }: Ctx): Promise<string> {
  const connection = await tcp.connect({ host: "127.0.0.1", port: params.port });
  await connection.write(new TextEncoder().encode("GET / HTTP/1.0\r\n\r\n"));

  let reply = "";
  for (let chunk = await connection.read(); chunk !== undefined; chunk = await connection.read()) {
    reply += new TextDecoder().decode(chunk);
    if (params.mistake.includes("reads only the first chunk")) break;
  }
  return reply;
}

async function isHealthy(ctx: Ctx): Promise<boolean> {
  const { mistake, port } = ctx.params;
  const timeoutMs = mistake.includes("gives up after half a second") ? 500 : Math.ceil(ctx.remainingMs() * 0.9);
  const { status } = await ctx.fetch(`http://127.0.0.1:${port}/`, { timeoutMs });
  if (status !== 200 && !mistake.includes("ignores the HTTP status")) return false;

  const { stdout, stderr } = await ctx.run("echo", ["ok"]);
  const output = mistake.includes("compares stdout and stderr") ? stdout + stderr : stdout;
  return output === "ok\n" && (await rawReply(ctx)).endsWith("healthy\n");
}

async function monitor(ctx: Ctx) {
  const { mistake, configuration } = ctx.params;
  const { identity, leftBehind } = await ctx.daemon.adopt();

  if (mistake.includes("trusts its own state")) return (await ctx.state.get("started")) ? "running" : "stopped";
  if (mistake.includes("trusts a variable")) return isStarted ? "running" : "stopped";
  if (mistake.includes("probes by its configuration") && (await ctx.fs.readText(configuration)) === undefined)
    return { failed: "there is no configuration" };
  if (mistake.includes("reads an undeclared file")) await ctx.fs.readText("/etc/hostname").catch(() => undefined);

  if (identity === undefined && !mistake.includes("overlooks a copy")) {
    const copies = await findCopies(ctx, ctx.params.program, [ctx.params.script, configuration]);
    if (copies.some(({ startedBy }) => startedBy === "other")) return { failed: "a copy runs" };
  }
  if (identity === undefined)
    return leftBehind.length === 0 || mistake.includes("overlooks the worker")
      ? "stopped"
      : { failed: "a worker is left" };
  if (mistake.includes("only looks for the process")) return "running";

  const healthy = await isHealthy(ctx).catch(() => false);
  if (healthy) return "running";
  return mistake.includes("takes any trouble for stopped") ? "stopped" : { failed: "it is not healthy" };
}

async function start(ctx: Ctx): Promise<void> {
  const { mistake, program, script, configuration, port } = ctx.params;
  if (mistake.includes("refuses a second start") && (await ctx.daemon.adopt()).identity !== undefined)
    throw new Error("It is running already.");
  if (mistake.includes("keeps a lock")) {
    if ((await ctx.state.get("lock")) !== undefined) throw new Error("It is locked.");
    await ctx.state.set("lock", "held");
  }

  await ctx.daemon.start(program, [script, configuration]);
  if (mistake.includes("starts a helper and forgets it")) await ctx.run("setsid", ["--fork", "sleep", "infinity"]);
  if (mistake.includes("leaves it to a supervisor")) await ctx.run("touch", ["/run/wanted"]);

  const answers = async () => {
    if ((await ctx.daemon.adopt()).identity === undefined) throw new Error("It has exited.");
    return await ctx.fetch(`http://127.0.0.1:${port}/`).then(Boolean, () => false);
  };
  await pollUntil(ctx, { interval: 20 }, answers);
  await ctx.state.set("started", "yes");
  isStarted = true;
}

async function stop(ctx: Ctx): Promise<void> {
  const { mistake, script, configuration } = ctx.params;
  const { identity } = await ctx.daemon.adopt();

  if (mistake.includes("reads its configuration to stop")) JSON.parse((await ctx.fs.readText(configuration)) ?? "");
  if (mistake.includes("kills by name")) await ctx.run("pkill", ["-f", script], { allowFailure: true });
  if (mistake.includes("refuses a second stop") && identity === undefined) throw new Error("It is not running.");
  if (mistake.includes("never kills") && identity !== undefined) {
    await ctx.run("kill", ["-TERM", `${identity.pid}`]);
    await pollUntil(ctx, { interval: 50 }, async () => (await ctx.daemon.adopt()).identity === undefined);
  }

  await ctx.daemon.stop();
  if (identity !== undefined) await ctx.state.remove("lock");
  await ctx.state.remove("started");
  isStarted = false;
}

export default defineResourceAgent({
  name: "shop",
  summary: "A small web server",
  parameters,
  permissions,
  timeouts: { monitor: "10s", start: "60s", stop: "10s" },
  monitor,
  start,
  stop,
  async preflight(ctx) {
    const { mistake, configuration } = ctx.params;
    if (mistake.includes("is never ready")) return { notReady: "Syntax OK" };
    return mistake.includes("is always ready") ? "ready" : await checkFile(ctx, configuration);
  },
  async reload(ctx) {
    if (ctx.params.mistake.includes("reloads nothing")) return;
    await stop(ctx);
    await start(ctx);
  },
});
