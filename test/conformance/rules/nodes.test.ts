// Tests the conformance kit's rules for agents that work through an API: on which node their service runs, and what
// they answer when they cannot tell.
//
// A rule's verdict is "kept" (passed), "broken" or "unchecked".

import assert from "node:assert/strict";
import { test } from "node:test";
import { AgentError, type Context, defineResourceAgent, Secret, Type } from "systole/sdk";
import {
  type ConformanceReport,
  conformResourceAgent,
  createFakeWorld,
  findingsIn,
  type ResourceAgentSetup,
} from "systole/sdk/testing";

const REMOTE = "https://api.example.net";
const LOOPBACK = "http://127.0.0.1:8900";
const permissions = { net: ["{api}/ip"], read: ["/etc/machine-id"], run: ["ip"] } as const;
type Ctx = Context<{ api: string; server: string }, typeof permissions>;

/** The ways in which the agent learns which machine it is on. */
const IDENTITIES = {
  node: async ({ node }: Ctx) => node,
  parameter: async ({ params }: Ctx) => params.server,
  file: async ({ fs }: Ctx) => (await fs.readText("/etc/machine-id")) ?? "",
};

interface Case {
  readonly mistake?: "runs anywhere" | "stops anywhere" | "never tells" | "hides its death" | "throws";
  readonly identity?: keyof typeof IDENTITIES;
  readonly api?: string;
  /** Whether the fake cloud tells the kit the true state of the service. */
  readonly hasState?: boolean;
  /** `start` also runs a program. */
  readonly isPartlyLocal?: boolean;
  readonly setup?: ResourceAgentSetup;
}

/** Returns the holder of the floating IP. With `holder`, it first assigns the IP; null releases it. */
async function exchange(ctx: Ctx, holder?: string | null): Promise<unknown> {
  const options = holder === undefined ? {} : { method: "PUT", body: JSON.stringify({ holder, by: ctx.node }) };
  const { status, text } = await ctx.fetch(`${ctx.params.api}/ip`, options);
  if (status !== 200) throw new AgentError("generic", `The API answered ${status}.`);
  return JSON.parse(text).holder;
}

/** Runs the kit on an agent for a floating IP, with the mistake and the surroundings of this case. */
function conform({ mistake, identity = "node", api = REMOTE, hasState = true, isPartlyLocal, setup }: Case) {
  const idOf = IDENTITIES[identity];
  const isMine = async (ctx: Ctx, isAnyMine: boolean): Promise<boolean> => {
    const [id, holder] = [await idOf(ctx), await exchange(ctx)];
    return isAnyMine ? typeof holder === "string" : holder === id;
  };

  const agent = defineResourceAgent({
    name: "case",
    summary: "A floating IP",
    parameters: Type.Object({ api: Type.String(), server: Type.String({ default: "id-1" }) }),
    permissions,
    async monitor(ctx) {
      try {
        if (await isMine(ctx, mistake === "runs anywhere"))
          return mistake === "never tells" ? { unknown: "Who knows." } : "running";
        return mistake === "hides its death" && (await ctx.state.get("started"))
          ? { unknown: "It is gone." }
          : "stopped";
      } catch (error) {
        if (mistake === "throws") throw error;
        return { unknown: String(error) };
      }
    },
    async start(ctx) {
      await exchange(ctx, await idOf(ctx));
      if (isPartlyLocal) await ctx.run("ip");
      if (mistake === "hides its death") await ctx.state.set("started", "yes");
    },
    async stop(ctx) {
      if (await isMine(ctx, mistake === "stops anywhere")) await exchange(ctx, null);
      await ctx.state.remove("started");
    },
  });

  function cloud() {
    let text = '{"holder":null}';
    const serve = ({ body }: { body: string }) => {
      text = body || text;
      return { text };
    };
    const world = createFakeWorld({
      node: "n1",
      origins: { [api]: serve },
      files: { "/etc/machine-id": "id-1" },
      commands: { ip: () => ({}) },
    });
    const state = () => (JSON.parse(text).holder === (identity === "node" ? "n1" : "id-1") ? "running" : "stopped");
    return hasState ? { world, state, kill: () => void serve({ body: '{"holder":null}' }) } : world;
  }
  return conformResourceAgent(agent, { parameters: { api }, sibling: false, world: cloud, ...setup });
}

function brokenIn(report: ConformanceReport): string[] {
  return findingsIn(report).map(({ rule }) => rule);
}

/** Setups that give the kit's second node another identity, by a parameter or by a file. */
const PARAMETER = { secondNode: { parameters: { server: "id-2" } } };
const FILE = { secondNode: { world: () => createFakeWorld({ files: { "/etc/machine-id": "id-2" } }) } };

/** Each with the verdicts of `sees-where-it-runs` and `stops-only-here`. */
const CASES: readonly (readonly [Case, string])[] = [
  [{}, "kept kept"],
  [{ api: LOOPBACK }, "kept kept"],
  [{ mistake: "runs anywhere" }, "broken kept"],
  [{ mistake: "stops anywhere" }, "kept broken"],
  [{ mistake: "stops anywhere", hasState: false }, "kept broken"],
  [{ mistake: "stops anywhere", isPartlyLocal: true }, "kept broken"],
  [{ mistake: "stops anywhere", api: LOOPBACK }, "kept broken"],
  [{ mistake: "stops anywhere", api: LOOPBACK, hasState: false }, "kept unchecked"],
  [{ mistake: "stops anywhere", api: LOOPBACK, isPartlyLocal: true }, "kept unchecked"],
  [{ mistake: "stops anywhere", api: "http://169.254.169.254" }, "unchecked unchecked"],
  [{ mistake: "stops anywhere", setup: { secondNode: false } }, "unchecked unchecked"],
  [{ identity: "parameter" }, "unchecked unchecked"],
  [{ identity: "file" }, "unchecked unchecked"],
  [{ identity: "parameter", setup: PARAMETER }, "kept kept"],
  [{ identity: "file", setup: FILE }, "kept kept"],
  [{ identity: "file", setup: FILE, mistake: "runs anywhere", hasState: false }, "broken kept"],
];

for (const [variant, expected] of CASES)
  test(`two nodes with ${JSON.stringify(variant)}: ${expected}`, async () => {
    const report = await conform(variant);
    const verdicts = report.verdicts.filter(({ rule }) => ["sees-where-it-runs", "stops-only-here"].includes(rule));
    assert.equal(verdicts.map(({ is }) => is).join(" "), expected);
    assert.equal(brokenIn(report).length, expected.includes("broken") ? 1 : 0, JSON.stringify(findingsIn(report)));
  });

test("a monitor must tell the state where nothing hinders it", async () => {
  assert.deepEqual(brokenIn(await conform({ mistake: "never tells" })), ["start-works"]);
  assert.deepEqual(brokenIn(await conform({ mistake: "hides its death" })), ["sees-its-death"]);
});

test("a monitor that fails in an outage of its API gets advice", async () => {
  const report = await conform({ mistake: "throws" });
  assert.deepEqual(brokenIn(report), []);
  assert.match(`${report.advice}`, /503.*\{ unknown/);
  assert.doesNotMatch(`${(await conform({})).advice}`, /unknown/);
});

test("a monitor cannot tell if its API has died with the service", async () => {
  function cloud() {
    let [text, failures] = ['{"holder":null}', 0];
    const serve = ({ body }: { body: string }) => {
      failures -= 1;
      text = body || text;
      return failures >= 0 ? { status: 503 } : { text };
    };
    const kill = () => {
      [text, failures] = ['{"holder":null}', 2];
    };
    const world = createFakeWorld({ node: "n1", origins: { [REMOTE]: serve } });
    return {
      world,
      kill,
      state: () => (JSON.parse(text).holder === "n1" ? ("running" as const) : ("stopped" as const)),
    };
  }

  const { verdicts } = await conform({ setup: { world: cloud } });
  assert.equal(verdicts.find(({ rule }) => rule === "sees-its-death")?.is, "kept");
});

test("a monitor that cannot tell without its software gets advice", async () => {
  const agent = defineResourceAgent({
    name: "case",
    summary: "A service",
    parameters: Type.Object({}),
    permissions: { run: ["ctl"] },
    monitor: ({ run }) =>
      run("ctl").then(
        ({ stdout }) => (stdout === "up" ? "running" : "stopped"),
        (error: unknown) => ({ unknown: String(error) }),
      ),
    start: async ({ run }) => void (await run("ctl", ["up"])),
    stop: async ({ run }) => void (await run("ctl", ["down"])),
  });

  function machine() {
    let stdout = "down";
    const ctl = ([wanted]: readonly string[]) => {
      stdout = wanted ?? stdout;
      return { stdout };
    };
    return createFakeWorld({ commands: { ctl } });
  }

  const report = await conformResourceAgent(agent, { world: machine });
  assert.deepEqual(brokenIn(report), []);
  assert.equal(report.verdicts.find(({ rule }) => rule === "probes-without-software")?.is, "unchecked");
});

test("an agent may have a reloadable token, and an API as slow as its timeouts say", async () => {
  const request = async ({ fetch, params }, method: string): Promise<string> => {
    const { status, text } = await fetch(`${REMOTE}/member`, { method, headers: { authorization: params.token } });
    if (status !== 200 || !["in", "out"].includes(text)) throw new AgentError("generic", `The API answered ${status}.`);
    return text;
  };
  const change = async (ctx, method: string, wanted: string): Promise<void> => {
    await request(ctx, method);
    while ((await request(ctx, "GET")) !== wanted) await ctx.sleep(20_000);
  };
  const agent = defineResourceAgent({
    name: "case",
    summary: "A member of a pool",
    parameters: Type.Object({ token: Secret("API token") }),
    permissions: { net: [`${REMOTE}/member`] },
    timeouts: { start: "3min", stop: "3min" },
    reloadable: ["token"],
    monitor: async (ctx) => ((await request(ctx, "GET")) === "in" ? "running" : "stopped"),
    start: (ctx) => change(ctx, "PUT", "in"),
    stop: (ctx) => change(ctx, "DELETE", "out"),
  });

  const world = () => {
    let inAtMs = Number.POSITIVE_INFINITY;
    const serve = ({ method, headers }) => {
      if (headers.authorization !== "good-token") return { status: 401 };
      if (method === "PUT") inAtMs = Math.min(inAtMs, fake.nowMs() + 70_000);
      if (method === "DELETE") inAtMs = Number.POSITIVE_INFINITY;
      return { text: fake.nowMs() >= inAtMs ? "in" : "out" };
    };
    const fake = createFakeWorld({ origins: { [REMOTE]: serve } });
    return fake;
  };
  const setup = { parameters: { token: "good-token" }, secondNode: false, world } as const;
  assert.deepEqual(findingsIn(await conformResourceAgent(agent, setup)), []);
});
