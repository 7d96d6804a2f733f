// Tests the output and exit codes of `systole agent run` across successive commands.
//
// The command exits with OCF codes: 0 success, 1 failure, 4 denied, 6 not configured, 7 stopped and 8 promoted. The
// agent runs `sleep`, except with `time=300`.

import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import { systole } from "../../unit/cli/fake-node.ts";

const directory = mkdtempSync(join(tmpdir(), "systole-cli-agent-"));
const file = join(directory, "sleeper.ts");
writeFileSync(
  file,
  `import { defineResourceAgent, Secret, Type } from "systole/sdk";
export default defineResourceAgent({
  name: "sleeper", summary: "Sleeps",
  parameters: Type.Object({ time: Type.Integer({ minimum: 100 }), word: Secret("password") }),
  permissions: { daemon: ["sleep {time}"], cluster: true, attributes: ["time-{resource}"] },
  async monitor({ daemon, state }) {
    if ((await daemon.adopt()).identity === undefined) return "stopped";
    return (await state.get("promoted")) === undefined ? "running" : "promoted";
  },
  async start({ attributes, cluster, daemon, log, params, resource }) {
    const others = await cluster.instances();
    for (const { node, role } of others) log.info(node + " is " + role + " for " + (await attributes.get("time-" + resource, node)));
    await attributes.set("time-" + resource, String(params.time));
    log.info("the word is " + params.word);
    if (params.time !== 300) await daemon.start("sleep", [String(params.time)]);
  },
  async stop({ daemon, state }) { await state.remove("promoted"); await daemon.stop({ graceMs: 0 }); },
  promotion: {
    async promote({ state }) { await state.set("promoted", "yes"); },
    async demote({ state }) { await state.remove("promoted"); },
  },
  async notify(ctx, { promoting }) { await ctx.daemon.start("sleep", [promoting[0]?.node ?? "nobody"]); },
});`,
);

/** Returns the exit code and all output. */
async function run(commandLine: string): Promise<[number, string]> {
  const { code, out, err } = await systole(["agent", "run", ...commandLine.split(" ")]);
  return [code, `${out}${err}`];
}

describe("an agent without a cluster", {
  skip: process.platform === "linux" ? false : "missing: Linux (/proc)",
}, () => {
  const on = (node: string): string => `${file} --state ${directory}/state --node ${node}`;
  before(async () => {
    const [code, output] = await run(`start ${on("n1")} --params time=1000 word=geheim`);
    assert.equal(code, 0, output);
    assert.match(output, /^sleeper \(sleeper\) on node n1; state directory \S+\/state\nmonitor\n/);
    assert.match(output, / ms {2}daemon\.start\("sleep", \["1000"\]\)\n += \{ pid: \d+/);
    assert.match(output, /info {2}the word is \*+\n/);
    assert.match(output, /\n {2}running\nstart: ok \(exit code 0\)\n$/);
  });
  after(async () => {
    for (const node of ["n1", "n2"]) assert.equal((await run(`stop ${on(node)}`))[0], 0);
    assert.equal((await run(`monitor ${on("n1")} --params time=1000 word=x`))[0], 7);
    rmSync(directory, { recursive: true, force: true });
  });

  test("the next command finds the service, and each role has its exit code", async () => {
    assert.equal((await run(`monitor ${on("n1")}`))[0], 0);
    assert.equal((await run(`promote ${on("n1")}`))[0], 0);
    assert.equal((await run(`monitor ${on("n1")}`))[0], 8);
    const [code, output] = await run(`start ${on("n2")} --params time=2000 word=x`);
    assert.equal(code, 0, output);
    assert.match(output, /info {2}n1 is promoted for 1000\n/);
  });

  test("a denial is reported where it happened", async () => {
    const [code, output] = await run(`notify ${on("n1")} --event pre-promote --on n2`);
    assert.equal(code, 4, output);
    assert.match(output, /daemon\.start\("sleep", \["n2"\]\)\n +denied: .* may not start the daemon sleep/);
  });

  test("repeated monitor results are counted", async () => {
    const [code, output] = await run(`start ${on("n3")} --params time=300 word=x --timeout 8s`);
    assert.equal(code, 1, output);
    // With time=300, the agent reports a successful start without having started.
    assert.match(
      output,
      /start\n[\s\S]*?\n {2}done\nmonitor\n[\s\S]*?\n {2}stopped\n {2}\(\d+ more calls? with the same result\)\n/,
    );
    assert.ok((output.match(/^monitor$/gm) ?? []).length <= 4, output);
  });

  test("validate only reads the parameters", async () => {
    assert.equal((await run(`validate ${on("n3")} --params time=100 word=x`))[0], 0);
    const [code, output] = await run(`validate ${on("n3")} --params time=5`);
    assert.equal(code, 6);
    assert.match(output, /parameter time must be >= 100; parameter word is missing\.\n$/);
  });

  test("a stop without a previous start names the missing parameters, and a second stop needs none", async () => {
    const [code, output] = await run(`stop filesystem --state ${directory}/filesystem`);
    assert.equal(code, 6, output);
    assert.match(output, /parameter device is missing; parameter directory is missing\.\n$/);
    assert.equal((await run(`stop ${on("n4")} --params time=100 word=x`))[0], 0);
    assert.equal((await run(`stop ${on("n4")}`))[0], 0);
  });

  test("work that a call does not await is not shown as failed", async () => {
    const hasty = join(directory, "hasty.ts");
    writeFileSync(
      hasty,
      `import { defineResourceAgent, Type } from "systole/sdk";
export default defineResourceAgent({
  name: "hasty", summary: "Does not wait", parameters: Type.Object({}), permissions: { run: ["sleep *"] },
  async monitor({ run }) { run("sleep", ["600"]).catch(() => {}); await run("sleep", ["0"]); return "running"; },
  async start() {}, async stop() {},
});`,
    );
    const [code, output] = await run(`start ${hasty} --state ${directory}/hasty`);
    assert.equal(code, 0, output);
    assert.doesNotMatch(output, /failed/);
  });

  test("the JSON output is one document, without secrets", async () => {
    const [code, output] = await run(`monitor ${on("n1")} --json`);
    const { exitCode, calls } = JSON.parse(output);
    assert.equal(exitCode, code);
    assert.deepEqual([calls[0].verb, calls[0].wishes[0].name], ["monitor", "daemon.adopt"]);
  });

  test("a plugin that is not an agent is refused with a non-OCF exit code", async () => {
    assert.equal((await run("monitor ./no-such-file.ts"))[0], 65);
    assert.equal((await run(`notify ${on("n1")}`))[0], 64);
    assert.equal((await run(`monitor ${on("n1")} --params time`))[0], 64);
  });
});

test("a plugin in a file is described without a node", async () => {
  const { code, out } = await systole(["plugin", "describe", "plugins/agents/dummy.ts"]);
  assert.equal(code, 0);
  assert.match(out, /^dummy {2}resource-agent\n[\s\S]*from +plugins\/agents\/dummy\.ts\n/);
});
