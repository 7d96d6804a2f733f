// Resource agent that publishes the number of reachable hosts as a node attribute, for location rules. Run it as a
// clone.
//
// An unreachable host is no resource failure: the attribute drops, and the rules move resources. A sleeping process
// marks where the agent is active, so that it dies with the machine and survives a restart of Systole.

import {
  AgentError,
  type Context,
  Duration,
  defineResourceAgent,
  type Run,
  type Static,
  Type,
  Words,
} from "systole/sdk";

const parameters = Type.Object({
  hosts: Words("Names or addresses of hosts to ping, such as gateways. Use several", { maxItems: 32 }),
  multiplier: Type.Integer({
    description: "The attribute is the number of reachable hosts multiplied by this",
    default: 1,
    minimum: 1,
    maximum: 1_000_000,
  }),
  attribute: Type.String({
    description: "Name of the node attribute",
    title: "the name of an attribute: letters, digits, hyphens and dots",
    pattern: "^[A-Za-z_][\\w.-]{0,127}$",
    default: "pingd",
  }),
  dampening: Duration("Delay before the cluster acts on a change, to collect the values of all nodes", {
    defaultMs: 5_000,
  }),
  attempts: Type.Integer({
    description: "Consecutive lost packets after which a host counts as unreachable",
    default: 3,
    minimum: 1,
    maximum: 20,
  }),
  timeout: Duration("Timeout of each packet", { defaultMs: 1_000, minimumMs: 100 }),
});

type Parameters = Static<typeof parameters>;

const NO_HOSTS = "The parameter hosts names no host.";

const permissions = {
  run: ["ping -n -q -c 1 -W * -- {hosts}"],
  daemon: ["sleep infinity"],
  attributes: ["{attribute}"],
} as const;

type Ctx = Context<Parameters, typeof permissions>;

/** A failure of `ping` itself is an error, not an unreachable host. */
async function isReachable(run: Run, host: string, { attempts, timeout }: Parameters): Promise<boolean> {
  for (let attempt = 0; attempt < attempts; attempt += 1) {
    const args = ["-n", "-q", "-c", "1", "-W", `${timeout / 1_000}`, "--", host];
    const { code, stderr } = await run("ping", args, { allowFailure: true });
    if (code === 0) return true;
    if (/operation not permitted|lacking privilege/i.test(stderr))
      throw new AgentError("privileges", `ping may not send packets on this node: ${stderr.trim()}`);
  }
  return false;
}

async function publishReachable({ attributes, log, params, run }: Ctx): Promise<void> {
  const reached = await Promise.all(params.hosts.map((host) => isReachable(run, host, params)));
  const lost = params.hosts.filter((_, at) => reached[at] !== true);
  if (lost.length > 0) log.warn(`No answer to ping from ${lost.join(", ")}`);
  const value = (params.hosts.length - lost.length) * params.multiplier;
  await attributes.set(params.attribute, `${value}`, { dampeningMs: params.dampening });
}

export default defineResourceAgent({
  name: "ping",
  summary: "Publishes the number of reachable hosts as a node attribute",
  traits: { stateless: true, passive: true, supplies: "service", pingParameter: "attribute" },
  parameters,
  reloadable: ["hosts", "multiplier", "dampening", "attempts", "timeout"],
  permissions,
  timeouts: { monitor: "60s", start: "60s", stop: "20s" },
  async monitor(ctx) {
    const { identity, leftBehind } = await ctx.daemon.adopt();
    if (identity === undefined)
      return leftBehind.length === 0 ? "stopped" : { failed: `pids ${leftBehind.join(", ")} are left behind` };
    await publishReachable(ctx);
    return "running";
  },
  async preflight({ params, run }) {
    const [host] = params.hosts;
    if (host === undefined) return { notReady: NO_HOSTS, cause: "local" };

    // Only whether ping works: an unreachable host does not prevent a start.
    await isReachable(run, host, { ...params, attempts: 1 });
    return "ready";
  },
  async start(ctx) {
    if (ctx.params.hosts.length === 0) throw new AgentError("not-configured", NO_HOSTS);
    await publishReachable(ctx);
    await ctx.daemon.start("sleep", ["infinity"]);
  },
  async stop({ attributes, daemon, params }) {
    await daemon.stop();
    await attributes.remove(params.attribute);
  },
});
