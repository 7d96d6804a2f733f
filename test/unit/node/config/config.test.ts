// A node's configuration: a valid file gets its defaults, and an invalid one is refused in one line with location and
// remedy.

import assert from "node:assert/strict";
import { generateKeyPairSync } from "node:crypto";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { effectiveQuorum } from "../../../../runtime/kernel/quorum/effective.ts";
import { caseTwinError, loadConfig, parseConfig } from "../../../../runtime/node/config/config.ts";
import { type ErrorCode, EXIT, SystoleError } from "../../../../runtime/os/errors.ts";

const directory = mkdtempSync(join(tmpdir(), "systole-config-"));
after(() => rmSync(directory, { recursive: true }));

interface Written {
  [key: string]: unknown;
  nodes: { [key: string]: unknown; links: { [key: string]: unknown }[] }[];
}

const good = (): Written => ({
  cluster: "demo",
  node: "n2",
  nodes: [3, 1, 2].map((id) => ({ id, name: `n${id}`, links: [{ address: `127.0.0.${id}`, port: 7000 }] })),
  keyFile: "cluster.key",
  stateDirectory: "state",
});
const parse = (written: unknown) => parseConfig(JSON.stringify(written), "/etc/systole/node.json");

function refused(written: unknown, code: ErrorCode, words: RegExp): void {
  const text = typeof written === "string" ? written : JSON.stringify(written);
  assert.throws(
    () => parseConfig(text, "/etc/systole/node.json"),
    (error) => {
      assert.ok(error instanceof SystoleError, String(error));
      assert.equal(error.code, code, error.message);
      assert.match(error.message, words);
      assert.ok(!error.message.includes("\n"));
      assert.ok(error.message.includes("/etc/systole/node.json") || code === "socket-path");
      return true;
    },
  );
}

test("names that differ only in case are reported, but the file still loads", () => {
  const nodes = good().nodes.map((node) => (node["id"] === 3 ? { ...node, name: "N2" } : node));
  assert.equal(caseTwinError(parse({ ...good(), nodes }))?.code, "config-invalid");
  assert.equal(caseTwinError(parse(good())), undefined);
});

test("defaults are filled in, paths are relative to the file, and nodes are sorted", () => {
  const config = parse(good());
  assert.equal(config.self.id, 2);
  assert.deepEqual(
    config.nodes.map((node) => [node.id, node.votes]),
    [
      [1, 1],
      [2, 1],
      [3, 1],
    ],
  );
  assert.equal(config.keyFile, "/etc/systole/cluster.key");
  assert.equal(config.socket, "/run/systole/control.sock");
  assert.deepEqual(config.transport, { name: "udp", parameters: {} });
  assert.equal(config.detectionTimeoutMs, 1_000);
  assert.equal(config.heartbeatIntervalMs, 200);
  assert.equal(config.quorum.waitForAll, undefined);
  assert.deepEqual(config.alertFolders, ["/usr/share/pacemaker/alerts", "/var/lib/pacemaker"]);
  assert.deepEqual(config.fenceFolders, ["/usr/sbin"]);
  assert.deepEqual(parse({ ...good(), alertFolders: ["alerts", "/opt/alerts"] }).alertFolders, [
    "/etc/systole/alerts",
    "/opt/alerts",
  ]);
});

test("two_node implies wait_for_all", () => {
  const two = { ...good(), nodes: good().nodes.slice(1), quorum: { twoNode: true } };
  const rules = (file: object) => effectiveQuorum({ ...parse(file).quorum, fencing: true }, undefined);
  assert.equal(rules(two).waitForAll, true);
  assert.equal(rules(two).alwaysWaitsForAll, false);
  assert.equal(rules({ ...two, quorum: { twoNode: true, waitForAll: true } }).alwaysWaitsForAll, true);
});

test("an unreadable file is reported", () => {
  for (const path of [join(directory, "none.json"), directory]) {
    assert.throws(
      () => loadConfig(path),
      (error) => error instanceof SystoleError && error.code === "config-unreadable" && error.exitCode === EXIT.config,
    );
  }
});

test("invalid JSON is reported with its position", () => {
  refused("{ cluster: demo }", "config-not-json", /not JSON/);
  refused("", "config-not-json", /not JSON/);
});

test("an unknown key is named with its path and a suggestion", () => {
  refused(
    { ...good(), detectionTimeoutMS: 5 },
    "config-unknown-key",
    /"detectionTimeoutMS".*Did you mean "detectionTimeoutMs"/,
  );
  const inNode = good();
  Object.assign(inNode.nodes[1] ?? {}, { adress: 1 });
  refused(inNode, "config-unknown-key", /"nodes\[1\]\.adress".*Known keys there: id, name, votes, links/);
  const inLink = good();
  Object.assign(inLink.nodes[0]?.links[0] ?? {}, { prot: 1 });
  refused(inLink, "config-unknown-key", /"nodes\[0\]\.links\[0\]\.prot".*Did you mean "port"/);
  refused(
    { ...good(), quorum: { two_node: true } },
    "config-unknown-key",
    /"quorum\.two_node".*Did you mean "twoNode"/,
  );
});

test("a missing or wrong value is named with its path", () => {
  const { cluster: _, ...without } = good();
  refused(without, "config-invalid", /cluster/);
  refused({ ...good(), cluster: "a b" }, "config-invalid", /"cluster" [^^$]*$/);
  const port = good();
  Object.assign(port.nodes[2]?.links[0] ?? {}, { port: 70_000 });
  refused(port, "config-invalid", /"nodes\[2\]\.links\[0\]\.port"/);
  refused([], "config-invalid", /the top level must be object/);
  refused({ ...good(), metrics: { address: "n1", port: 7406 } }, "config-invalid", /"metrics.address" is "n1"/);
  refused(null, "config-invalid", /object/);
});

test("contradictions are refused", () => {
  const changed = (index: number, change: object): Written => {
    const written = good();
    Object.assign(written.nodes[index] ?? {}, change);
    return written;
  };
  refused(changed(0, { id: 1 }), "config-invalid", /the id 1 twice/);
  refused(changed(0, { name: "n1" }), "config-invalid", /the name n1 twice/);
  refused(changed(0, { links: [{ address: "127.0.0.1", port: 7000 }] }), "config-invalid", /127.0.0.1 port 7000 twice/);
  refused(
    changed(0, { links: [{ address: "somewhere", port: 7000 }] }),
    "config-invalid",
    /"somewhere".*not an IP address/,
  );
  const two = [1, 2].map((n) => ({ address: `127.0.1.${n}`, port: 7000 }));
  refused(changed(0, { links: two }), "config-invalid", /same number/);
  refused({ ...good(), node: "n4" }, "config-invalid", /Did you mean "n[123]"/);
  refused(
    { ...good(), heartbeatIntervalMs: 500 },
    "config-invalid",
    /one lost datagram would look like a node failure/,
  );
  refused({ ...good(), quorum: { twoNode: true, expectedVotes: 4 } }, "config-invalid", /two_node/);
});

test("two transports are refused with the reason", () => {
  const several = { ...good(), transport: [{ name: "udp" }, { name: "corosync" }] };
  refused(several, "config-two-transports", /two failure detectors/);
});

test("options that can lose acknowledged changes need acceptLoss", () => {
  const two = { ...good(), nodes: good().nodes.slice(1) };
  const lossy = { twoNode: true, waitForAll: false };
  refused({ ...two, quorum: lossy }, "config-lossy", /acceptLoss/);
  assert.equal(parse({ ...two, quorum: { ...lossy, acceptLoss: true } }).quorum.acceptLoss, true);
});

test("options of other cluster managers that lose changes are refused by name, with an alternative", () => {
  for (const [key, instead] of [
    ["last_man_standing", /last one continues alone.*taken out of "nodes"/],
    ["lastManStanding", /quorum\.lastManStanding/],
    ["last_man_standing_window", /Leave both out/],
    ["allow_downscale", /expected votes shrink.*the cluster takes its vote away/],
    ["auto_tie_breaker_node", /autoTieBreaker alone/],
    ["device", /quorum\.arbiter/],
  ] as const) {
    refused({ ...good(), quorum: { [key]: true } }, "config-lossy", instead);
  }
});

test("a socket path that the system cannot use is refused before anything starts", () => {
  refused({ ...good(), socket: `/run/${"x".repeat(110)}` }, "socket-path", /103/);
});

test("signature policy: keys are read at startup, and a policy that allows no plugin is refused", () => {
  assert.deepEqual(parse(good()).pluginSignatures, { policy: "off", keys: [] });
  const { publicKey } = generateKeyPairSync("ed25519");
  const file = join(directory, "release.pub.pem");
  writeFileSync(file, publicKey.export({ type: "spki", format: "pem" }));
  const { policy, keys } = parse({ ...good(), pluginSignatures: { policy: "require", keys: [file] } }).pluginSignatures;
  assert.deepEqual([policy, keys.map((key) => key.file)], ["require", [file]]);
  refused(
    { ...good(), pluginSignatures: { policy: "require" } },
    "config-invalid",
    /names no key, so no plugin could ever run/,
  );
  refused({ ...good(), pluginSignatures: { policy: "always" } }, "config-invalid", /pluginSignatures/);
  const missing = { ...good(), pluginSignatures: { policy: "warn", keys: ["no-such.pem"] } };
  assert.throws(() => parse(missing), /The public key \/etc\/systole\/no-such\.pem cannot be read/);
});

test("variables for agents must be such as a process can have", () => {
  const agentEnvironment = { https_proxy: "http://proxy.example:3128" };
  assert.deepEqual(parse({ ...good(), agentEnvironment }).agentEnvironment, agentEnvironment);
  for (const invalid of [{ "A=B": "c" }, { A: "b\0" }, { A: 1 }])
    assert.throws(() => parse({ ...good(), agentEnvironment: invalid }), { code: "config-invalid" });
});
