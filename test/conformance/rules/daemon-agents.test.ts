// Tests the conformance kit's rules for agents with a daemon: hung servers, other instances on the same machine, and
// primaries that were killed. Each case is a correct agent with one function replaced.
//
// A case names in `broken` the rule that it must violate. A case without it must pass.

import { describe, test } from "node:test";
import { defineResourceAgent, type ResourceState, Type } from "systole/sdk";
import { conformResourceAgent, createFakeWorld, type FakeWorld } from "systole/sdk/testing";
import { type Ctx, type Expectation, expectReport, HTTP_STYLES, type HttpRequest, PERMISSIONS } from "./styles.ts";

const SERVER = "http://127.0.0.1:8080";
const ROLE = "/var/lib/app/role";
const BYTES = new TextEncoder().encode("SHUTDOWN\r\n");

/** A server that responds while its daemon runs, and a load balancer and a container engine that always respond. */
function machine(): FakeWorld {
  const served = <Answer>(answer: Answer, ends = false): Answer => {
    if (world.daemon() === undefined) throw new Error("The server is down.");
    if (ends) world.endDaemon("It was asked to end");
    return answer;
  };
  const quit = () => (world.daemon() === undefined ? {} : served({}, true));
  const world: FakeWorld = createFakeWorld({
    urls: {
      [`${SERVER}/drain`]: () => served({}),
      [`${SERVER}/quit`]: () => served({}, true),
      "http://device/deregister": () => ({}),
    },
    streams: {
      "127.0.0.1:6379": (bytes) => served(bytes.length === 0 ? [] : [bytes]),
      "/run/engine.sock": (bytes) => [bytes],
    },
    commands: { ctl: quit, killall: () => ({}), pkill: () => ({}) },
  });
  return world;
}

type Tools = Ctx<{ readonly port: number }>;
type Work = (ctx: Tools, ask: HttpRequest) => Promise<unknown>;

interface Case extends Expectation {
  readonly stop?: Work;
}

async function monitor({ daemon }: Tools): Promise<ResourceState> {
  const { identity, leftBehind } = await daemon.adopt();
  if (leftBehind.length > 0) return { failed: "processes are left" };
  return identity === undefined ? "stopped" : "running";
}

const runs = async (ctx: Tools) => (await monitor(ctx)) === "running";
const ignore = () => undefined;

/** Runs `work` while the server is up, and then stops the daemon. */
function stopAfter(work: Work): Work {
  return async (ctx, ask) => {
    if (await runs(ctx)) await work(ctx, ask);
    await ctx.daemon.stop();
  };
}

const BY_HTTP: Record<string, Case> = {
  "drains without a timeout": {
    broken: "stops-a-hung-service",
    stop: stopAfter((ctx, ask) => ask(ctx, `${SERVER}/drain`).catch(ignore)),
  },
  "fails when draining times out": {
    broken: "stops-a-hung-service",
    stop: stopAfter((ctx, ask) => ask(ctx, `${SERVER}/drain`, { timeoutMs: 2_000 })),
  },
  "drains for longer than its timeout": {
    broken: "stops-a-hung-service",
    stop: stopAfter((ctx, ask) => ask(ctx, `${SERVER}/drain`, { timeoutMs: 30_000 }).catch(ignore)),
  },
  "drains with a timeout": {
    stop: stopAfter((ctx, ask) => ask(ctx, `${SERVER}/drain`, { timeoutMs: 2_000 }).catch(ignore)),
  },
  "asks the server to quit, and then kills it": {
    stop: stopAfter((ctx, ask) => ask(ctx, `${SERVER}/quit`, { method: "POST", timeoutMs: 2_000 }).catch(ignore)),
  },
  "needs another server to answer": { stop: stopAfter((ctx, ask) => ask(ctx, "http://device/deregister")) },
};

const OTHERWISE: Record<string, Case> = {
  "has a grace period beyond its timeout, which the host shortens": {
    stop: ({ daemon }) => daemon.stop({ graceMs: 60_000 }),
  },
  "has no time left after the grace period": {
    broken: "stops-a-hung-service",
    stop: ({ daemon, sleep }) => daemon.stop({ graceMs: 15_000 }).then(() => sleep(6_000)),
  },
  "waits for a reply over TCP": {
    broken: "stops-a-hung-service",
    stop: stopAfter(async ({ tcp }) => {
      const socket = await tcp.connect({ host: "127.0.0.1", port: 6379 });
      await socket.write(BYTES).then(() => socket.read());
    }),
  },
  "waits a while for a reply over TCP": {
    stop: stopAfter(async ({ tcp, sleep }) => {
      const socket = await tcp.connect({ host: "127.0.0.1", port: 6379 });
      await Promise.race([socket.write(BYTES).then(() => socket.read()), sleep(3_000)]);
    }),
  },
  "waits for another server on a Unix socket": {
    stop: stopAfter(async ({ unix }) => {
      const socket = await unix.connect("/run/engine.sock");
      await socket.write(BYTES).then(() => socket.read());
    }),
  },
  "waits for ever after a command that asks the server to quit": {
    broken: "stops-a-hung-service",
    stop: stopAfter(async (ctx) => {
      for (await ctx.run("ctl", ["quit"]); await runs(ctx); ) await ctx.sleep(1_000);
    }),
  },
  "cleans up with killall": {
    broken: "stops-no-other",
    stop: ({ daemon, run }) => daemon.stop().then(() => run("killall", ["-9", "server"], { allowFailure: true })),
  },
  "cleans up the processes with its own port": {
    stop: ({ daemon, run, params }) => daemon.stop().then(() => run("pkill", ["-9", "-f", `port=${params.port}$`])),
  },
};

const BASE = {
  name: "case",
  summary: "A server",
  permissions: PERMISSIONS,
  timeouts: { stop: "20s" },
  parameters: Type.Object({ port: Type.Integer({ default: 8080 }) }),
  monitor,
  start: async ({ daemon, params }: Tools) => void (await daemon.start("server", [`port=${params.port}`])),
};

const titleOf = (title: string, { broken }: Expectation) =>
  `${title} ${broken === undefined ? "passes" : `breaks ${broken}`}`;

for (const [style, ask] of Object.entries(HTTP_STYLES)) {
  describe(`with ${style}, an agent that`, () => {
    for (const [title, variant] of Object.entries(style === "ctx.fetch" ? { ...BY_HTTP, ...OTHERWISE } : BY_HTTP))
      test(titleOf(title, variant), async () => {
        const agent = defineResourceAgent({ ...BASE, stop: async (ctx) => void (await variant.stop?.(ctx, ask)) });
        expectReport(await conformResourceAgent(agent, { world: machine }), variant);
      });
  });
}

/** An agent's storage for its role. */
interface Store {
  get(ctx: Tools): Promise<string | undefined>;
  set(ctx: Tools, role: string): Promise<void>;
}

const STORES: Record<string, Store> = {
  "a file": { get: ({ fs }) => fs.readText(ROLE), set: ({ fs }, role) => fs.writeText(ROLE, role) },
  "ctx.state": { get: ({ state }) => state.get("role"), set: ({ state }, role) => state.set("role", role) },
};

const RESETS: Record<string, Expectation & { readonly when: "start" | "stop" | "stop while running" }> = {
  "in start": { when: "start" },
  "in stop": { when: "stop", broken: "restarts-unpromoted" },
  "in the stop of a running server": { when: "stop while running", broken: "restarts-unpromoted" },
};

for (const [where, store] of Object.entries(STORES)) {
  for (const [title, variant] of Object.entries(RESETS)) {
    test(titleOf(`an agent that resets the role in ${where} ${title}`, variant), async () => {
      const agent = defineResourceAgent({
        ...BASE,
        monitor: async (ctx) =>
          (await runs(ctx)) && (await store.get(ctx)) === "primary" ? "promoted" : await monitor(ctx),
        async start(ctx) {
          if (variant.when === "start" && !(await runs(ctx))) await store.set(ctx, "replica");
          await BASE.start(ctx);
        },
        async stop(ctx) {
          if (variant.when === "stop" || (variant.when !== "start" && (await runs(ctx))))
            await store.set(ctx, "replica");
          await ctx.daemon.stop();
        },
        promotion: {
          async promote(ctx) {
            if (!(await runs(ctx))) throw new Error("It does not run.");
            await store.set(ctx, "primary");
          },
          demote: (ctx) => store.set(ctx, "replica"),
        },
      });
      expectReport(await conformResourceAgent(agent), variant);
    });
  }
}

test("a promotable service that the kit cannot kill gets advice", async () => {
  const agent = defineResourceAgent({
    ...BASE,
    parameters: Type.Object({}),
    monitor: async ({ fs }) =>
      (({ primary: "promoted", replica: "running" }) as const)[`${await fs.readText(ROLE)}`] ?? "stopped",
    start: ({ fs }) => fs.writeText(ROLE, "replica"),
    stop: ({ fs }) => fs.remove(ROLE),
    promotion: {
      async promote({ fs }) {
        if ((await fs.readText(ROLE)) === undefined) throw new Error("It does not run.");
        await fs.writeText(ROLE, "primary");
      },
      demote: ({ fs }) => fs.writeText(ROLE, "replica"),
    },
  });
  expectReport(await conformResourceAgent(agent), { unchecked: "restarts-unpromoted" });
});
