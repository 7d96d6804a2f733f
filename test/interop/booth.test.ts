// Runs the recipe from the tickets page with the real booth, under its default user: two sites of one node, and an
// arbitrator.

import assert from "node:assert/strict";
import { chmodSync, mkdirSync } from "node:fs";
import { homedir } from "node:os";
import { dirname, join } from "node:path";
import { type TestContext, test } from "node:test";
import { procText } from "../../runtime/os/processes/proc.ts";
import { readPage } from "../docs/pages.ts";
import { eventually } from "../eventually.ts";
import { type Cluster, type ClusterNode, configuration, PROGRAM } from "../lab/cluster.ts";
import { PID_NAMESPACE, runSync } from "../lab/command.ts";
import { inNamespaces } from "../lab/namespaces.ts";
import { LINKS } from "../lab/network.ts";
import { recipeMachines } from "../lab/recipes.ts";
import { requires } from "../lab/requires.ts";

/** `.ci/install` unpacks it. */
const BOOTH = join(process.env["XDG_CACHE_HOME"] || join(homedir(), ".cache"), "systole/booth");

const skip = requires("namespaces", "overlays", "../shared/cases/open/sites/unpack-booth", {
  [join(BOOTH, "usr/sbin/boothd")]: "booth 1.2, which .ci/install unpacks",
  "/usr/lib/libplumb.so.2": "libplumb2",
  crm_ticket: "pacemaker-cli-utils",
});

/** Values in seconds that replace those of the recipe's booth.conf. */
const SHORT_TIMES = { expire: 24, "renewal-freq": 5, "acquire-after": 4, timeout: 1 };

function recipe(place: string): string {
  const block = readPage("docs/topics/tickets.md").blocks.find(({ note }) => note?.value === `recipe, ${place}`);
  assert.ok(block, `the page has no recipe ${place}`);
  return Object.entries(SHORT_TIMES).reduce(
    (text, [key, seconds]) =>
      text.replace(new RegExp(`${key} = \\d+`), `${key} = ${seconds}${key === "timeout" ? "\nretries = 3" : ""}`),
    block.text,
  );
}

/** Lets booth's user reach the tools and the socket, wherever the checkout is. Returns the program's new path. */
function openToOthers(cluster: Cluster): string {
  const checkout = join(cluster.directory, "checkout");
  mkdirSync(checkout);
  for (const directory of [cluster.directory, ...cluster.nodes.map((node) => node.directory)])
    chmodSync(directory, 0o755);

  for (const node of cluster.nodes)
    runSync([...cluster.enter(node), "mount", "--bind", dirname(dirname(PROGRAM)), checkout]);
  return join(checkout, "dist/systole.mjs");
}

async function startSite(cluster: Cluster, node: ClusterNode, program: string): Promise<void> {
  const { id, name } = node;
  const links = LINKS.map((network) => ({ address: `${network}${id}`, port: cluster.port }));
  cluster.configure(node, { cluster: `site-${id}`, nodes: [{ id, name, links }] });
  // booth's agent takes any boothd that it sees for its own, so each site gets a PID namespace. The first process there
  // restarts the node, as systemd would.
  const init = [...PID_NAMESPACE, "sh", "-c", 'while :; do "$@"; done', "init"];
  cluster.machine(node).start([...init, process.execPath, program, "node", node.configPath]);
  await cluster.together(node);

  const contents = { resources: "", fencing: "", options: { "stonith-enabled": "false" } };
  await cluster.give(node, configuration({ directory: cluster.directory, nodes: [node] }, contents));
  await cluster.sh(node, recipe("at each site").replace("192.0.2.10", `192.0.2.${id}0`));
}

/** Signals the processes of a machine whose command line begins with that text, or with a path to it. */
async function signal(cluster: Cluster, node: ClusterNode, command: string, name: NodeJS.Signals): Promise<void> {
  const matches = (pid: number) =>
    [command, `/usr/sbin/${command}`].some((text) => procText(`${pid}/cmdline`)?.startsWith(text));
  const pids = (await cluster.machine(node).processes()).map(({ pid }) => pid).filter(matches);
  assert.ok(pids.length > 0, `${command} runs on ${node.name}`);
  for (const pid of pids) process.kill(pid, name);
}

async function twoSites(t: TestContext): Promise<void> {
  runSync(["mount", "-t", "overlay", "-o", `lowerdir=${BOOTH}/usr:/usr`, "overlay", "/usr"]);
  const cluster = await recipeMachines(t, 3);
  const [first, second, arbitrator] = [cluster.node("n1"), cluster.node("n2"), cluster.node("n3")];
  const program = openToOthers(cluster);
  const calls = (node: ClusterNode, code: string) =>
    cluster.watch.events.filter(
      (event) => event.code === code && event.resource === "shop" && event.node === node.name,
    );

  for (const node of cluster.nodes) await cluster.sh(node, recipe("on every machine"));
  await cluster.sh(arbitrator, `${recipe("on the arbitrator")}\ncp -p /etc/booth/authkey ${cluster.directory}`);
  // boothd overwrites the environment by which a machine finds its processes, so it ends with a shell instead.
  cluster.machine(arbitrator).start([...PID_NAMESPACE, "sh", "-c", "boothd daemon -S; exit"]);
  for (const site of [first, second]) await cluster.sh(site, `cp -p ${cluster.directory}/authkey /etc/booth`);
  await Promise.all([first, second].map((site) => startSite(cluster, site, program)));

  await eventually(() => cluster.sh(first, recipe("at one site")), "booth grants the ticket");
  await cluster.runs(first, "shop");

  // booth's user may change tickets, and nothing else.
  const asBooth = `setpriv --reuid hacluster --regid haclient --clear-groups ${dirname(program)}/cluster-tools`;
  await cluster.sh(first, `${asBooth}/crm_ticket -t shop -S note -v 1`);
  assert.notEqual((await cluster.attempt(first, `${asBooth}/crm_attribute -n maintenance-mode -v true`)).code, 0);

  // The ticket survives a crash, also without a renewal.
  const incarnation = async () =>
    (
      await cluster.watch
        .client(first.name)
        ?.call("status", {})
        .catch(() => undefined)
    )?.node.incarnation;
  const crashed = await incarnation();
  await signal(cluster, first, "boothd", "SIGSTOP");
  await signal(cluster, first, `${process.execPath}\0${program}\0node`, "SIGKILL");
  await eventually(async () => ((await incarnation()) ?? crashed) !== crashed, "the node has restarted");
  await cluster.together(first);
  assert.equal(await cluster.sh(first, `${asBooth}/crm_ticket -t shop -G granted`), "true");

  // The booth of the first site still hangs, so nobody revokes the ticket there.
  await cluster.runs(second, "shop");
  const expiry = await cluster.event("the expiry", 0, { code: "ticket-expired" });
  const [[stop], [start]] = [calls(first, "stop"), calls(second, "start")];
  assert.ok(stop && start && expiry.epochMs <= stop.epochMs && stop.epochMs < start.epochMs);

  await cluster.sh(second, "booth revoke shop");
  await cluster.event("the stop", 0, { code: "stop", resource: "shop", node: second.name });
}

inNamespaces("booth, in namespaces of its own", { skip }, () => {
  test(
    "a ticket of booth starts a service at one site, survives a crash, and expires before the other site starts",
    twoSites,
  );
});
