// An exception in every observer of every node: the cluster still fails over, says what is unknown, and recovers.
//
// Observers are the parts of a node that only report, such as metrics. The nodes run planted-node.ts, in which every
// observer throws while the file `planted` exists.

import assert from "node:assert/strict";
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import { build } from "esbuild";
import { eventually } from "../eventually.ts";
import { Cluster, type ClusterNode, configuration, PROGRAM } from "../lab/cluster.ts";

/** Where the observers throw on n1, n2 and n3. */
const PLACES = ["listener", "timer", "promise"];

/** Bundles planted-node.ts. The bundle takes its threads and plugins from the real build. */
async function buildPlantedNode(outfile: string): Promise<void> {
  const url = JSON.stringify(pathToFileURL(PROGRAM));
  await build({
    entryPoints: [join(import.meta.dirname, "planted-node.ts")],
    outfile,
    bundle: true,
    platform: "node",
    format: "esm",
    target: "node20",
    external: ["esbuild"],
    define: { "import.meta.url": url },
    banner: { js: `const require = process.getBuiltinModule("node:module").createRequire(${url});` },
    logLevel: "error",
  });
}

test("the cluster fails over while all its observers are disabled, and they recover", async (t) => {
  const cluster = await Cluster.create(t, { losesNodes: true });
  const [program, planted] = [join(cluster.directory, "node.mjs"), join(cluster.directory, "planted")];
  await buildPlantedNode(program);

  const start = (node: ClusterNode): void => {
    cluster.configure(node, { metrics: { address: `127.30.0.${node.id}`, port: cluster.port } });
    cluster.start(node, { PLANTED: planted, PLACE: PLACES[node.id - 1] ?? "" }, program);
  };
  const scrape = async ({ id }: ClusterNode) => (await fetch(`http://127.30.0.${id}:${cluster.port}/metrics`)).text();
  const allHaveDisabled = (names: readonly string[]) =>
    cluster.until(`disabled on all nodes: ${names}`, (reports) => {
      const lists = reports.map(({ report }) =>
        (report.disabledObservers ?? [])
          .map(({ name }) => name)
          .sort()
          .join(),
      );
      return lists.filter((list) => list === names.join()).length === 3 || undefined;
    });

  for (const node of cluster.nodes) start(node);
  await cluster.together(...cluster.nodes);
  const first = cluster.node("n1");
  await cluster.give(first, configuration(cluster));
  const victim = cluster.node(await cluster.runs(first, "app"));
  const names = [...new Set(readFileSync(`${planted}.names`, "utf8").trim().split("\n"))].sort();
  assert.ok(names.includes("alerts") && names.includes("availability"), names.join());
  await allHaveDisabled([]);

  writeFileSync(planted, "");
  await cluster.give(first, configuration(cluster, { attributes: () => ({ note: "changed" }) }));
  await allHaveDisabled(names);

  const survivor = cluster.nodes.find((node) => node !== victim) ?? assert.fail();
  const client = cluster.client(survivor);
  const { problems, readiness } = cluster.status(survivor) ?? assert.fail();
  for (const name of names)
    assert.ok(
      problems.some((text) => text.includes(`"${name}"`)),
      name,
    );
  assert.equal(readiness?.verdict, "unknown");
  await assert.rejects(client.call("availability", { sinceEpochMs: 0 }), { code: "observer-disabled" });
  await assert.rejects(client.call("why", { resource: "app" }), { code: "observer-disabled" });
  await assert.rejects(scrape(survivor));
  assert.match(cluster.log(survivor, 1_000), /throwIfPlanted/);
  assert.equal((await cluster.systole(survivor, "status", "--check")).code, 1);
  for (const { answer } of (await client.call("checkup", {})).nodes)
    assert.equal(answer?.findings.filter(({ text }) => text.includes("planted")).length, names.length);

  cluster.signal(victim, "SIGKILL");
  const heir = await cluster.runs(survivor, "app", (on) => on !== victim.name);
  start(victim);
  await cluster.together(...cluster.nodes);
  await allHaveDisabled(names);

  rmSync(planted);
  await allHaveDisabled([]);
  await cluster.until("a verdict", () => cluster.status(survivor)?.readiness?.isCurrent || undefined);
  assert.equal((await client.call("why", { resource: "app" })).placements[0]?.node, heir);
  assert.match(await scrape(survivor), /^systole_quorum 1$/m);
  await eventually(async () => {
    const record = await client.call("availability", { sinceEpochMs: 0 }).catch(() => undefined);
    return record?.services.find(({ id }) => id === "app")?.outages.some(({ toNode }) => toNode === heir);
  }, "the record has the outage that no observer saw");
});
