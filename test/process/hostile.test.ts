// Tests bad input and bad disks on a running node: invalid configuration files from the command line, and a full or
// read-only disk. Each is refused atomically with a clear message, and services keep running.
//
// The exit codes are 65 for invalid data, and 74 for a disk error.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { PREFLIGHT_ATTRIBUTE } from "../../runtime/model/records/preflight.ts";
import { eventually } from "../eventually.ts";
import { allowed, Cluster, type ClusterNode, configuration, dummy } from "../lab/cluster.ts";

const body = (inner: string, options = ""): string =>
  `<configuration><crm_config>${options}</crm_config><nodes><node id="1" uname="n1"/></nodes><resources>${inner}</resources><constraints/></configuration>`;

const bombs = Array.from({ length: 12 }, (_, index) => `<!ENTITY e${index + 1} "${`&e${index};`.repeat(10)}">`).join(
  "",
);

/** A description, the file's content, and the expected error message. */
const HOSTILE: readonly (readonly [string, string | Buffer, RegExp])[] = [
  ["no XML", "hello", /line 1, column 5: Not well-formed XML/],
  ["nothing", "", /must contain a root element/],
  ["binary", Buffer.from(Array.from({ length: 4096 }, (_, index) => (index * 7919) % 256)), /is not UTF-8 text/],
  ["cut off", `<configuration><resources><primitive id="a"`, /unclosed tag/],
  ["another root", "<html><body/></html>", /html/],
  ["an id twice", body(dummy("app") + dummy("app")), /app/],
  [
    "a dangling reference",
    body(dummy("app")).replace(
      "<constraints/>",
      `<constraints><rsc_location id="l" rsc="appp" node="n1" score="5"/></constraints>`,
    ),
    /rsc_location.*l.*appp/s,
  ],
  ["an unknown element", body("<primitiv id='x'/>"), /primitiv/],
  [
    "an unknown value",
    body(
      dummy("app"),
      `<cluster_property_set id="o"><nvpair id="o-n" name="no-quorum-policy" value="halt"/></cluster_property_set>`,
    ),
    /no-quorum-policy.*halt/s,
  ],
  [
    "an entity bomb",
    `<?xml version="1.0"?><!DOCTYPE c [<!ENTITY e0 "boom">${bombs}]><configuration>&e12;</configuration>`,
    /document type declaration is not accepted/,
  ],
  [
    "100 MB",
    Buffer.concat([
      Buffer.from("<configuration>"),
      Buffer.alloc(100 * 1024 * 1024, "<!-- x -->"),
      Buffer.from("</configuration>"),
    ]),
    /more than 67108864 bytes/,
  ],
  ["very deep", `${"<configuration>".repeat(100_000)}`, /nested more than 64 deep/],
];

test("hostile configurations are refused atomically with element, id and reason, and services keep running", async (t) => {
  const cluster = await Cluster.create(t, { nodes: 1 });
  const [node] = cluster.nodes;
  assert.ok(node);
  cluster.start(node);
  await cluster.together(node);
  await cluster.give(node, configuration(cluster));
  await cluster.runs(node, "app");
  const before = await eventually(async () => {
    const { out } = await cluster.systole(node, "cib", "query");
    return out.includes(PREFLIGHT_ATTRIBUTE) && out;
  }, "the node has published its preflight results");

  for (const [index, [what, content, message]] of HOSTILE.entries()) {
    const file = join(cluster.directory, `bad-${index}.xml`);
    writeFileSync(file, content);
    const output = await cluster.systole(node, "cib", "apply", file);
    assert.equal(output.code, 65, `${what}: ${output.out}${output.err}`);
    assert.match(output.err, message, what);
  }
  const after = (await cluster.systole(node, "cib", "query")).out;
  assert.equal(after.slice(after.indexOf("<configuration")), before.slice(before.indexOf("<configuration")));
  await cluster.runs(node, "app");
});

const cannotMount = allowed("unshare", "--mount", "true") ? false : "a file system cannot be mounted here: needs root";

test("a full disk stops only that node, with a message; it does not restart on a full or read-only disk", {
  skip: cannotMount,
}, async (t) => {
  const disk = mkdtempSync(join(tmpdir(), "systole-disk-"));
  const cluster = await Cluster.create(t, { losesNodes: true });
  t.after(() => {
    spawnSync("umount", ["--lazy", disk]);
    rmSync(disk, { recursive: true });
  });
  assert.equal(spawnSync("mount", ["-t", "tmpfs", "-o", "size=256k,mode=0700", "tmpfs", disk]).status, 0);
  const [one, two, three] = cluster.nodes;
  assert.ok(one && two && three);
  cluster.configure(three, { stateDirectory: join(disk, "state") });
  for (const node of cluster.nodes) cluster.start(node);
  await cluster.together(one, two, three);
  const prefer = `<rsc_location id="prefer" rsc="app" node="n1" score="50"/>`;
  await cluster.give(one, configuration(cluster, { constraints: prefer }));
  await cluster.runs(one, "app", (on) => on === "n1");

  assert.throws(() => writeFileSync(join(disk, "filler"), Buffer.alloc(1024 * 1024)), /ENOSPC/);
  const large = await cluster.systole(one, "attribute", "set", "n1", "note", "x".repeat(60_000));
  assert.equal(large.code, 0, large.err);
  assert.equal(await cluster.ended(three), 74);
  assert.match(
    cluster.log(three),
    /No space is left on the disk of .*cib\/log-.* this node stops\. Free some space, then start it again/,
  );
  await cluster.together(one, two);
  assert.equal(await cluster.runs(one, "app"), "n1");
  const causes = await cluster.until("both survivors know of the fence", (reports) => {
    const fences = reports
      .slice(0, 2)
      .map(({ report }) => report?.fencingHistory.find(({ target }) => target === "n3"));
    return fences.includes(undefined) ? undefined : fences.map((fence) => fence?.cause?.code);
  });
  assert.deepEqual(causes, ["disk-full", "disk-full"]);

  cluster.start(three);
  assert.equal(await cluster.ended(three), 74);
  assert.match(lastLine(cluster, three), /^systole: The state directory .*ENOSPC.*Free some space there\.$/);
  assert.equal(spawnSync("mount", ["-o", "remount,ro", disk]).status, 0);
  cluster.start(three);
  assert.equal(await cluster.ended(three), 74);
  assert.match(lastLine(cluster, three), /^systole: The state directory .*mounted read-only: remount it read-write/);
  assert.equal(spawnSync("mount", ["-o", "remount,rw", disk]).status, 0);
  rmSync(join(disk, "filler"));
  cluster.start(three);
  await cluster.together(one, two, three);
});

function lastLine(cluster: Cluster, node: ClusterNode): string {
  return cluster.log(node, 1);
}

/** Makes every sync of a node fail with this error code once the marker file exists. */
const FAILING_DISK = (code: string, mark: string): string => `
import { existsSync, promises } from "node:fs";
const { open } = promises;
promises.open = async (...words) => {
  const handle = await open(...words);
  const { datasync } = handle;
  handle.datasync = async () => {
    if (existsSync(${JSON.stringify(mark)})) throw Object.assign(new Error("${code}: the disk failed"), { code: "${code}" });
    await datasync.call(handle);
  };
  return handle;
};`;

const DISK_ERRORS = [
  ["EIO", /The disk failed at .*cib\/.*\(EIO\).*this node stops\. Check the disk, then start this node again/],
  ["EROFS", /mounted read-only, so changes cannot be stored\. Mount it writable/],
] as const;

test("a disk error stops a running node with a message, and the node acknowledges nothing that it has not stored", async (t) => {
  const cluster = await Cluster.create(t, { losesNodes: true });
  const [one, two, three] = [cluster.node("n1"), cluster.node("n2"), cluster.node("n3")];
  const mark = join(cluster.directory, "fails");
  const hook = join(cluster.directory, "failing-disk.mjs");
  for (const node of [one, two]) cluster.start(node);

  for (const [code, message] of DISK_ERRORS) {
    rmSync(three.logPath, { force: true });
    writeFileSync(hook, FAILING_DISK(code, mark));
    cluster.start(three, { NODE_OPTIONS: `--import ${hook}` });
    await cluster.together(one, two, three);
    await cluster.give(one, configuration(cluster));

    writeFileSync(mark, "now");
    const output = await cluster.systole(three, "attribute", "set", "n1", "note", code);
    assert.notEqual(output.code, 0, "who asked the node with the bad disk does not hear that it is done");
    assert.equal(await cluster.ended(three), 74);
    assert.match(cluster.log(three), message);

    await cluster.together(one, two);
    const after = await cluster.systole(one, "attribute", "set", "n2", "note", code);
    assert.equal(after.code, 0, after.err);
    const warnings = cluster.log(three, 1000).match(/so changes cannot be stored/g) ?? [];
    assert.ok(warnings.length <= 3, "as an event, as the cause of the end, and as the last word; not again and again");

    // A pending fence would hit the next incarnation.
    await cluster.until("n3 is offline", () =>
      cluster.status(one)?.nodes.find(({ name, state }) => name === "n3" && state === "offline"),
    );
    rmSync(mark);
  }

  cluster.start(three);
  await cluster.together(one, two, three);
});
