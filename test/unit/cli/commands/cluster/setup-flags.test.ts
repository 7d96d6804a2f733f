// Tests the settings that `cluster init` and `cluster join` write to the node's file: those from flags, from --set, and
// those inherited from the inviting node.
import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import {
  clusterSettings,
  mergeSettings,
  readSettings,
} from "../../../../../runtime/cli/commands/cluster/setup-flags.ts";
import { inherit, refuseClusterWide, withSettings } from "../../../../../runtime/client/cluster/settings.ts";
import { parseConfigFile } from "../../../../../runtime/node/config/config.ts";
import { formatNodeFile } from "../../../../../runtime/node/config/node-file.ts";
import { hasCode } from "../../../../../runtime/os/errors.ts";
import type { ConfigFile } from "../../../../../runtime/protocol/config-schema.ts";

const PLACES = { keyFile: "cluster.key", stateDirectory: "/var/lib/systole" };
const INVITED: ConfigFile = {
  cluster: "shop",
  node: "n2",
  nodes: [1, 2].map((id) => ({
    id,
    name: `n${id}`,
    links: ["192.0.2.", "198.51.100."].map((network) => ({ address: `${network}${id}`, port: 7405 })),
  })),
  keyFile: "/srv/n1.key",
  stateDirectory: "/srv/n1",
  socket: "/run/n1.sock",
};

/** The file with which n2 joins, given the inviter's settings and the KEY=VALUE pairs of --set. */
function joined(inviter: Partial<ConfigFile>, ...pairs: string[]) {
  const { content, omitted } = inherit({ ...INVITED, ...inviter }, PLACES, readSettings(pairs));
  return { file: parseConfigFile(formatNodeFile(content), "node.json"), omitted };
}

test("a new node inherits the cluster's settings, but not the inviter's paths and devices", () => {
  const shared = { detectionTimeoutMs: 5_000, persistTimeoutMs: 9_000, quorum: { twoNode: true } };
  const { file, omitted } = joined({ ...shared, watchdog: { device: "/dev/watchdog3", timeoutMs: 8_000 } });
  const { cluster, node, nodes } = INVITED;
  assert.deepEqual(file, { cluster, node, nodes, ...PLACES, ...shared, watchdog: { timeoutMs: 8_000 } });
  assert.deepEqual(omitted, ["watchdog.device (/dev/watchdog3)"]);
});

test("the metrics address becomes the new node's own, or is omitted and reported", () => {
  const from = (address: string, ...pairs: string[]) => joined({ metrics: { address, port: 7406 } }, ...pairs);
  assert.deepEqual(from("198.51.100.1").file.metrics, { address: "198.51.100.2", port: 7406 });
  for (const address of ["0.0.0.0", "::", "127.0.0.1"]) assert.equal(from(address).file.metrics?.address, address);
  assert.equal(from("203.0.113.1").file.metrics, undefined);
  assert.deepEqual(from("203.0.113.1").omitted, ["metrics.address (203.0.113.1)"]);
  const chosen = from("203.0.113.1", "metrics.address=203.0.113.2");
  assert.deepEqual([chosen.file.metrics, chosen.omitted], [{ address: "203.0.113.2", port: 7406 }, []]);
});

test("flags and --set give values of the key's type", () => {
  const settings = [
    ...clusterSettings({ detectionTimeout: "1500ms", arbiter: "https://192.0.2.9/r" }, "secret"),
    ...readSettings(["mainSilenceMs=9000", "log.file=7", "sandbox.wall=false", "quorum.arbiter.parameters.ca=1=2"]),
  ];
  assert.deepEqual(withSettings({}, settings), {
    detectionTimeoutMs: 1_500,
    quorum: {
      arbiter: { plugin: "http-register", parameters: { url: "https://192.0.2.9/r", token: "secret", ca: "1=2" } },
    },
    mainSilenceMs: 9_000,
    log: { file: "7" },
    sandbox: { wall: false },
  });
});

test("--set adds to the flags, and cannot contradict them", () => {
  const flags = clusterSettings({ twoNode: true, detectionTimeout: "10s" }, undefined);
  const merged = (...pairs: string[]) => withSettings({}, mergeSettings(flags, readSettings(pairs)));
  assert.deepEqual(merged('quorum={"waitForAll":true}', "detectionTimeoutMs=10000"), {
    detectionTimeoutMs: 10_000,
    quorum: { twoNode: true, waitForAll: true },
  });
  for (const pair of ["detectionTimeoutMs=500", "quorum.twoNode=false", 'quorum={"twoNode":false}'])
    assert.throws(() => merged(pair), { code: "usage" }, pair);
});

test("invalid settings are usage errors", () => {
  const usage = { code: "usage" };
  for (const pair of ["persistTimeout=1000", "persistTimeoutMs=5s", "persistTimeoutMs=1", "node=x", "log", "audit.x=1"])
    assert.throws(() => readSettings([pair]), usage, pair);
  for (const pair of ["quorum.twoNode=true", "detectionTimeoutMs=5000"])
    assert.throws(() => refuseClusterWide(readSettings([pair])), usage, pair);
  for (const detectionTimeout of ["5", "1.5s", "10ms", "soon"])
    assert.throws(() => clusterSettings({ detectionTimeout }, undefined), usage, detectionTimeout);
  assert.throws(() => clusterSettings({ twoNode: true, arbiter: "https://192.0.2.9/r" }, undefined), usage);
  assert.throws(() => clusterSettings({}, "secret"), usage);
});

test("any text after --set is a setting or a usage error", () => {
  const key = fc.constantFrom("log", "quorum", "arbiter", "parameters", "transport", "__proto__", "constructor", "");
  const property = fc.property(fc.array(key, { maxLength: 5 }), fc.oneof(fc.string(), fc.json()), (path, value) => {
    try {
      formatNodeFile(withSettings(INVITED, readSettings([`${path.join(".")}=${value}`])));
    } catch (error) {
      assert.ok(hasCode(error, "usage"), String(error));
    }
  });
  fc.assert(property, { seed: 31, numRuns: 200 });
});
