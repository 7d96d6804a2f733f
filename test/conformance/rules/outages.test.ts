// Tests the conformance kits' rules for services that never get ready, a second fault during a first, and states that
// only the plugin's author knows. Each mistake breaks one rule, and the plugin without it passes.

import assert from "node:assert/strict";
import { test } from "node:test";
import { defineDaemon, defineFenceDevice, Type } from "systole/sdk";
import {
  type ConformanceReport,
  conformFenceDevice,
  conformResourceAgent,
  createFakeWorld,
  findingsIn,
  type TruthfulService,
} from "systole/sdk/testing";
import libvirt from "../../../plugins/fence/libvirt.ts";
import { bindCalls } from "../../../sdk/standard/bind.ts";
import { declarationsOf } from "../../../sdk/testing/conformance/agent/daemon-world.ts";
import { virshWorld } from "../../devices/virsh.ts";

const BASE = { name: "case", summary: "A server", parameters: Type.Object({}), command: "server" } as const;

/** Swallows the error in the mistaken variant. */
type Guard = <Result>(work: Promise<Result>) => Promise<Result | undefined>;

/** Runs `conform` twice: the correct plugin must pass the rule, and the wrong one must break that rule alone. */
function testRule(rule: string, conform: (isWrong: boolean, guard: Guard) => Promise<ConformanceReport>) {
  test(rule, async () => {
    const swallow: Guard = (work) => work.catch(() => undefined);
    const correct = await conform(false, (work) => work);
    assert.deepEqual(findingsIn(correct), []);
    assert.equal(correct.verdicts.find((verdict) => verdict.rule === rule)?.is, "kept");

    const wrong = await conform(true, swallow);
    assert.deepEqual(
      findingsIn(wrong).map((finding) => finding.rule),
      [rule],
    );
  });
}

testRule("start-heeds-its-check", (isWrong) => {
  const agent = defineDaemon({
    ...BASE,
    health: "http://127.0.0.1:8080/health",
    start: (_ctx, standard) =>
      standard
        .start()
        .catch((error: unknown) => assert.ifError(isWrong && /ready in time/.test(`${error}`) ? null : error)),
  });
  return conformResourceAgent(agent);
});

testRule("keeps-its-declarations", (isWrong) => {
  const agent = defineDaemon({
    ...BASE,
    start: async ({ daemon }, standard) => void (await (isWrong ? daemon.start("server") : standard.start())),
  });
  return conformResourceAgent(agent);
});

testRule("sees-a-foreign-copy", (isWrong) => {
  const agent = defineDaemon({
    ...BASE,
    async monitor({ daemon }, standard) {
      const { identity, leftBehind } = await daemon.adopt();
      return isWrong && identity === undefined && leftBehind.length === 0 ? "stopped" : await standard.monitor();
    },
  });
  return conformResourceAgent(agent);
});

test("a daemon that uses the standard APIs keeps its declarations", () => {
  assert.deepEqual(declarationsOf(Reflect.get(Object(bindCalls(defineDaemon(BASE))), "spec")), BASE);
});

testRule("errors-hide-no-trouble", (_isWrong, guard) => {
  const agent = defineDaemon({
    ...BASE,
    async monitor({ state }, standard) {
      const seen = await standard.monitor();
      if (seen !== "running") return seen;
      const degraded = await guard(state.set("lag", "high").then(() => "It lags."));
      return degraded === undefined ? seen : { state: seen, degraded };
    },
  });
  return conformResourceAgent(agent);
});

testRule("heeds-a-conflict", (isWrong) => {
  const path = "/run/primary";
  const agent = defineDaemon({
    ...BASE,
    permissions: { record: true, read: [path], write: [path] },
    async monitor({ fs }, standard) {
      const seen = await standard.monitor();
      return seen === "running" && (await fs.readText(path)) !== undefined ? "promoted" : seen;
    },
    start: ({ fs }, standard) => fs.remove(path).then(standard.start),
    promotion: {
      async promote({ daemon, fs, node, record }) {
        assert.ok((await daemon.adopt()).identity, "It does not run.");
        assert.ok((await record.replace(await record.get(), node)) || isWrong, "The record has changed.");
        await fs.writeText(path, "");
      },
      demote: ({ fs }) => fs.remove(path),
    },
  });

  function machine(): TruthfulService {
    const world = createFakeWorld();
    return { world, state: () => (!world.daemon() ? "stopped" : world.files.has(path) ? "promoted" : "running") };
  }
  return conformResourceAgent(agent, { world: machine });
});

function conformVariant(functions: Partial<typeof libvirt.spec>) {
  // With a `power` of this file, the kit does not load the original.
  const power: typeof libvirt.spec.power = (target, ctx) => libvirt.spec.power(target, ctx);
  const world = () => ({ ...virshWorld(), identity: (hostName: string) => ({ hostName }) });
  const device = defineFenceDevice({ ...libvirt.spec, power, ...functions });
  return conformFenceDevice(device, { parameters: { uri: "qemu:///system" }, world });
}

testRule("paused-is-not-off", (isWrong) =>
  conformVariant({
    async power(target, ctx) {
      const { stdout } = await ctx.run("virsh", ["--quiet", "--connect", ctx.params.uri, "domstate", target]);
      return isWrong && stdout.startsWith("shut off") ? "off" : await libvirt.spec.power(target, ctx);
    },
  }),
);

testRule("lists-what-it-reads", (_isWrong, guard) =>
  conformVariant({ list: async (ctx) => (await guard(Promise.resolve(libvirt.spec.list?.(ctx)))) ?? [] }),
);

testRule("identifies-the-machine", (isWrong) =>
  conformVariant({ identity: async (target) => ({ hostName: isWrong ? "hypervisor" : target }) }),
);
