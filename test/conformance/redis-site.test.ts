// Tests the Redis agent with what surrounds its server: configuration files, the disk and clients. A "new resource" is
// one with `siteDefaults`.
//
// `one` and `two` are the nodes (redis-nodes.ts). After `replicating()`, `one` is the primary, and `two` is its
// replica, in sync at offset 500. `isEligible()` runs a monitor, and tells whether the node may be promoted.

import assert from "node:assert/strict";
import { test } from "node:test";
import { redisWorld } from "./redis-fake.ts";
import { PARAMS, replicating, spec, useClock } from "./redis-nodes.ts";
import { hungProbe } from "./system-calls-fake.ts";

type Ctx = Parameters<typeof spec.monitor>[0];

/** Parameters that leave the program and the configuration file to the agent. */
const OPEN_PARAMS = { maxLag: 20_000, maxLagBytes: 1_000, addresses: [] };

for (const [program, file] of [
  ["redis-server", "/etc/redis.conf"],
  ["valkey-server", "/etc/valkey/valkey.conf"],
] as const) {
  test(`only a new resource finds ${file}`, async () => {
    for (const siteDefaults of [true, false]) {
      const { world } = redisWorld({ files: { [`/usr/bin/${program}`]: "", [file]: "" } });
      await spec.start(world.context({ ...OPEN_PARAMS, siteDefaults }));

      const wanted = siteDefaults ? [program, file] : ["redis-server", "/etc/redis/redis.conf"];
      assert.deepEqual([world.daemon()?.program, world.daemon()?.args[0]], wanted);
    }
  });
}

test("paths follow includes and changes of the directory, and the running server has the last word", async () => {
  const main = "dir /old\ninclude /site.conf\nAPPENDONLY yes\naclfile users.acl\nloadmodule /a.so x\ntls-key-file ''";
  const grep = () => ({ stdout: 'dir "/srv/my data"\ndir ../kv\ntls-cert-file /crt\nloadmodule /b.so' });
  const commands = { grep };
  const { world, redis } = redisWorld({ files: { [PARAMS.configuration]: main }, commands });
  assert.deepEqual(await spec.paths?.(world.context(PARAMS)), {
    user: "redis",
    programs: ["redis-server"],
    individual: ["/crt", "/srv/kv"],
    configuration: [PARAMS.configuration, "/site.conf", "/srv/kv/users.acl", "/b.so", "/a.so"],
    replicated: ["/srv/kv", "/srv/kv/appendonlydir"],
  });

  await spec.start(world.context(PARAMS));
  Object.assign(redis.settings, { dir: "/moved", appendonly: "no" });
  assert.deepEqual((await spec.paths?.(world.context(PARAMS)))?.replicated, ["/moved"]);
});

test("a primary that clients cannot reach is degraded", async () => {
  const { one, listeners } = await replicating();
  const placement = { isExcluded: false, isUnmanaged: false, virtualIps: ["192.0.2.10"] };
  const { password: _, ...withoutPassword } = PARAMS;
  for (const [bind, protection, params, isDegraded] of [
    ["127.0.0.1 -::1", "no", PARAMS, true],
    ["127.0.0.1 192.0.2.1", "yes", PARAMS, true],
    ["127.0.0.1 192.0.2.10", "yes", PARAMS, false],
    ["*", "yes", withoutPassword, true],
    ["*", "no", withoutPassword, false],
  ] as const) {
    Object.assign(one.redis.settings, { bind, "protected-mode": protection });
    listeners.stdout = bind.replace(/\S+/g, `LISTEN 0 511 $&:${PARAMS.port} *:*\n`);
    const report = await spec.monitor({ ...one.world.context(params), placement });
    assert.equal(report !== "promoted", isDegraded, `${bind} ${protection}`);
  }
});

test("a primary that its replicas' machines cannot reach is down", async () => {
  const { one, listeners } = await replicating();
  const isDown = async (bind: string) => {
    Object.assign(one.redis.settings, { bind });
    listeners.stdout = `LISTEN 0 511 ${bind}:${PARAMS.port} *:*\n`;
    return "unavailable" in Object(await spec.monitor(one.context()));
  };

  assert.deepEqual([await isDown("127.0.0.1"), await isDown("192.0.2.1")], [true, false]);
});

test("a former primary closes the remaining connections once, when it follows its successor", async () => {
  const { one, two, setPrimary, promote } = await replicating();
  await spec.promotion?.demote(one.context());
  setPrimary();
  two.redis.offset += 1;
  await promote(two);

  for (const { context } of [one, two, one]) await spec.monitor(context());
  const closes = [one, two].map(({ redis }) => redis.commands.filter((command) => command.includes("SKIPME")).length);
  assert.deepEqual(closes, [1, 0]);
});

test("a replica with a new port follows the primary on the old one, also while its notice is missing", async () => {
  const { one, two, params } = await replicating();
  params.port = 6380;
  await two.restart();
  assert.equal(two.redis.upstream, "192.0.2.1 6379");

  two.redis.isStreaming = true;
  one.world.attributes.clear();
  await spec.monitor(two.context());
  assert.equal(two.redis.upstream, "192.0.2.1 6379");
});

/** A context in which neither a probe of the disk nor the server answers. */
function onHungDisk(ctx: Ctx): Ctx {
  const never = () => new Promise<never>(() => undefined);
  return { ...ctx, tcp: { ...ctx.tcp, connect: never }, fs: { ...ctx.fs, probeWrites: hungProbe } };
}

test("a primary on a hung disk is degraded, and fails after minutes only if a replica can take over", async (t) => {
  const advanceSeconds = useClock(t);
  for (const isReplicaHung of [false, true]) {
    const { one, two } = await replicating();
    const findings: unknown[] = [];
    for (let round = 0; round < 3; round += 1) {
      advanceSeconds(70);
      await spec.monitor(isReplicaHung ? onHungDisk(two.context()) : two.context());
      const report = await spec.monitor(onHungDisk(one.context()));
      assert.ok(typeof report === "object");
      findings.push("state" in report ? report.detail : "failed");
    }
    assert.deepEqual(findings, ["disk hangs", "disk hangs", isReplicaHung ? "disk hangs" : "failed"]);
  }
});
