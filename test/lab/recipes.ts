// Runs the recipe of a manual page unchanged. A recipe is the `sh` blocks below these comments, in the page's order:
//
//   <!-- not run: recipe, on every node -->
//   <!-- not run: recipe, on one node -->
//
// A further procedure of a page has its own name in place of "recipe". It may also name nodes: "on n2".

import assert from "node:assert/strict";
import { dirname } from "node:path";
import type { Checkup } from "../../runtime/client/diagnostics/doctor.ts";
import { PAGES } from "../docs/database-procedures.ts";
import { procedureOf, readPage } from "../docs/pages.ts";
import { eventually } from "../eventually.ts";
import type { Scope } from "../scope.ts";
import {
  Cluster,
  type ClusterNode,
  type ClusterOptions,
  type CommandResult,
  configuration,
  PROGRAM,
} from "./cluster.ts";
import { POWER_MARKER } from "./machine.ts";
import { hostMachines, overlayMachines } from "./machines/overlay.ts";
import { admitTestClients } from "./postgresql-access.ts";
import { judged } from "./safety/judge.ts";

/** Overlay machines without a running node. */
export async function recipeMachines(
  scope: Scope,
  nodes = 3,
  config: ClusterOptions["config"] = {},
  machines = overlayMachines,
): Promise<Cluster> {
  // A test machine may refuse real-time priority.
  const settings = { warnWithoutPriority: false, ...config };
  const cluster = await Cluster.create(scope, { nodes, networks: true, machines, config: settings });
  // The packages are installed already, and no systemd runs. That of nginx would start it, which creates its directories.
  cluster.addProgram("apt-get", 'case "$*" in *nginx*) /usr/sbin/nginx -t -q ;; esac');
  cluster.addProgram("systemctl", "");
  return cluster;
}

/** A running cluster with only a fence device. `install` runs before the nodes start, and returns their program. */
export async function recipeCluster(
  scope: Scope,
  nodes = 3,
  config: ClusterOptions["config"] = {},
  install = (_cluster: Cluster) => PROGRAM,
): Promise<Cluster> {
  const cluster = await recipeMachines(scope, nodes, config);
  await cluster.startAll(install(cluster));
  await cluster.give(cluster.node("n1"), configuration(cluster, { resources: "" }));
  return cluster;
}

/**
 * Like `recipeCluster`, with two machines that do not see each other's processes. `setUp` runs on each before its node
 * starts.
 */
export async function recipeHosts(scope: Scope, setUp = ""): Promise<Cluster> {
  const cluster = await recipeMachines(scope, 2, { quorum: { twoNode: true } }, hostMachines);
  for (const node of cluster.nodes) await cluster.sh(node, setUp);

  // The fence device cannot see into the peer, so it reads the power of a stand-in that ends with the peer.
  for (const node of cluster.nodes)
    for (const peer of cluster.nodes.filter((other) => other !== node))
      await cluster.sh(node, `${POWER_MARKER}=${peer.directory} setsid -f sleep infinity </dev/null >/dev/null 2>&1`);

  await cluster.startAll();
  await cluster.give(cluster.node("n1"), configuration(cluster, { resources: "" }));
  return cluster;
}

export interface Procedure {
  readonly page: string;
  readonly name: string;
  /** Runs the blocks for one node. Defaults to the first. */
  readonly node?: ClusterNode;
  /** May change each block. */
  readonly adapt?: (script: string, node: ClusterNode) => string;
}

/** Every command must succeed, and expose nothing. Resolves with their output. */
export async function followProcedure(cluster: Cluster, procedure: Procedure): Promise<string> {
  const { page, name, node = cluster.node("n1"), adapt = (script) => script } = procedure;
  const nodesAt = (place: string): readonly ClusterNode[] => {
    if (place === "every node") return cluster.nodes;
    return place === "one node" ? [node] : place.split(" ").map((nodeName) => cluster.node(nodeName));
  };

  const steps = readPage(page).blocks.flatMap((block) => {
    const part = procedureOf(block);
    return part?.name === name ? nodesAt(part.place).map((place) => ({ place, text: block.text })) : [];
  });
  assert.ok(steps.length > 0, `${page} has no ${name}`);

  const output = await judged(cluster, page, async () => {
    const outputs: string[] = [];
    for (const { place, text } of steps) outputs.push(await cluster.sh(place, adapt(text, place)));
    return outputs.join("\n");
  });

  if (page === PAGES.postgresql && name === "recipe") await admitTestClients(cluster, node);
  return output;
}

/** Follows the recipe of a page, such as docs/reference/agents/nginx.md. */
export async function followRecipe(cluster: Cluster, page: string, adapt = (script: string) => script): Promise<void> {
  await followProcedure(cluster, { page, name: "recipe", adapt });
}

/** A node of the lab runs outside the shipped unit, so it has no delegated control group. */
const OF_THE_LAB = "tracking-by-marks";

type Run = (script: string) => Promise<CommandResult>;

/**
 * The manual's promise for a cluster that follows a recipe: the verdict is `survives`, and no command warns. It waits
 * for that, because checks may be pending, but not long enough for a replica's first copy. `run` runs a script on a
 * member.
 */
export async function assertHealthy(run: Run): Promise<void> {
  await eventually(
    async () => {
      const { problems, readiness }: Checkup = JSON.parse((await run("systole doctor --json")).out);
      const whatIf = await run("systole what-if");
      const check = await run("systole status --check");

      const seen = {
        verdict: readiness?.verdict,
        problems: problems.filter(({ code, level, isBenign }) => code !== OF_THE_LAB && (level > 0 || !isBenign)),
        warnings: whatIf.out.match(/^(Warning|Fault):.*/gm) ?? [],
        exitCodes: [whatIf.code, check.code],
      };
      const healthy = { verdict: "survives", problems: [], warnings: [], exitCodes: [0, 0] };
      assert.deepEqual(seen, healthy, [whatIf.out, check.out].join("\n"));
      return true;
    },
    "a healthy cluster",
    { timeoutMs: 30_000 },
  );
}

/**
 * The same for a real site, whose node has stray files beside the service's configuration, and a setting of its own in
 * it. Give it the active node: what only a standby has cannot be missing.
 */
export async function assertHealthyWhenUntidy(run: Run, resource: string, file: string, setting: string) {
  const edit = await run(`for file in ${file} ${dirname(file)}/conf.d/*.conf; do
    cp -p $file $file.2026-01-02; cp -p $file $file~; echo 'Ask before you edit this.' > $(dirname $file)/NOTES.txt
  done
  echo '${setting}' >> ${file}`);
  assert.equal(edit.code, 0, edit.err);

  await eventually(
    async () => (await run(`systole compare ${resource}`)).out.includes(`difference: ${file} differs`),
    "the comparison sees the setting",
  );
  await assertHealthy(run);
}

/**
 * Follows a recipe, whose commands must not warn, and asserts that the cluster is healthy then. `untilCopied` waits for
 * the replicas, which get their data after the last command has returned.
 */
export async function followHealthyRecipe(
  cluster: Cluster,
  page: string,
  untilCopied?: () => Promise<unknown>,
): Promise<void> {
  const output = await followProcedure(cluster, { page, name: "recipe", adapt: (script) => `exec 2>&1\n${script}` });
  assert.doesNotMatch(output, /^Warning:/m);

  await untilCopied?.();
  await assertHealthy((script) => cluster.attempt(cluster.node("n1"), script));
}
