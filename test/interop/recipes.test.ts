// Runs the recipes of ip-address, nginx and haproxy unchanged. A client must reach the service, also after its node
// loses power.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { test } from "node:test";
import { readPage } from "../docs/pages.ts";
import { eventually } from "../eventually.ts";
import type { Cluster, ClusterNode } from "../lab/cluster.ts";
import {
  assertHealthy,
  assertHealthyWhenUntidy,
  followHealthyRecipe,
  followRecipe,
  recipeCluster,
} from "../lab/recipes.ts";
import { requires } from "../lab/requires.ts";

const skip = requires("namespaces", "overlays", {
  nginx: "nginx-light",
  haproxy: "haproxy",
  curl: "curl",
  ping: "iputils-ping",
});

const TWO_NODES = { quorum: { twoNode: true } };

/** For polling, while the address may lead nowhere. */
const GET = "curl -fsS --max-time 2 http://192.0.2.10/";
/** Must succeed at the first attempt. */
const GET_ONCE = "curl -fsS --max-time 60 http://192.0.2.10/";

async function clientSucceeds(cluster: Cluster, script: string): Promise<string> {
  return await eventually(() => cluster.sh("client", script), script);
}

/** Cuts the power of the node that runs the resource, and waits for the failover. */
async function failOver(cluster: Cluster, resource: string): Promise<ClusterNode> {
  const victim = cluster.node(await cluster.runs(cluster.node("n1"), resource));
  await cluster.powerOff(victim);
  const witness = cluster.node(victim.name === "n1" ? "n2" : "n1");
  return cluster.node(await cluster.runs(witness, resource, (on) => on !== victim.name));
}

test("the recipe of ip-address", { skip }, async (t) => {
  const cluster = await recipeCluster(t, 2, TWO_NODES);
  const ping = "ping -c 1 -W 1 192.0.2.10 && ping -c 1 -W 1 2001:db8::10";
  await followHealthyRecipe(cluster, "docs/reference/agents/ip-address.md");
  await clientSucceeds(cluster, ping);
  const node = await failOver(cluster, "app-ip");
  assert.equal(await cluster.runs(node, "app"), node.name);
  await clientSucceeds(cluster, ping);
});

test("the recipe of nginx", { skip }, async (t) => {
  const cluster = await recipeCluster(t, 2, TWO_NODES);
  await followHealthyRecipe(cluster, "docs/reference/agents/nginx.md");
  const onN1 = (script: string) => cluster.attempt(cluster.node("n1"), script);
  await assertHealthyWhenUntidy(onN1, "web", "/etc/nginx/nginx.conf", "worker_rlimit_nofile 2048;");
  await cluster.sh("client", GET_ONCE);
  const pidOn = (node: ClusterNode) => eventually(() => cluster.sh(node, "grep . /run/nginx.pid"), "nginx runs");
  const pids = await Promise.all(cluster.nodes.map(pidOn));
  const node = await failOver(cluster, "web-ip");
  await clientSucceeds(cluster, GET);
  assert.equal(await pidOn(node), pids[cluster.nodes.indexOf(node)], "only the address has moved");
});

test("a typo in nginx.conf leaves the site up, and is reported until a reload succeeds", { skip }, async (t) => {
  const cluster = await recipeCluster(t, 1);
  const node = cluster.node("n1");
  const count = (code: RegExp) =>
    cluster.watch.events.filter((one) => one.resource === "web" && code.test(one.code)).length;
  const isShown = async () => (await cluster.sh(node, "systole status")).replace(/^Recent$.*/ms, "").includes("oops");
  await followRecipe(cluster, "docs/reference/agents/nginx.md");
  const pid = await cluster.sh(node, "cat /run/nginx.pid");

  await cluster.sh(node, "echo 'oops;' > /etc/nginx/conf.d/typo.conf");
  const refused = await cluster.attempt(node, "systole resource update web --param revision=2 --wait");
  assert.equal(refused.code, 1);
  assert.match(refused.err, /unknown directive "oops"/);
  await eventually(isShown, "status shows the error");

  // A probe finds the service with parameters that it has not applied; an unrelated change is not blamed.
  await cluster.sh(node, "systole resource cleanup web; systole resource update web --meta priority=1 --wait");
  await cluster.runs(node, "web");
  await cluster.sh("client", GET_ONCE);
  await eventually(isShown, "status still shows it");

  await cluster.sh(node, "rm /etc/nginx/conf.d/typo.conf; systole resource update web --param revision=3 --wait");
  await eventually(async () => !(await isShown()), "the error is gone");
  assert.equal(await cluster.sh(node, "cat /run/nginx.pid"), pid);
  assert.equal(count(/^reload-agent-(done|failed)$/), 2);
});

test("the recipe of http-check, after a server that listens on its virtual IP", { skip }, async (t) => {
  const cluster = await recipeCluster(t, 2, TWO_NODES);
  const n1 = cluster.node("n1");
  const configure = `apt-get install -y nginx-light
    echo 'server { listen 192.0.2.10:8080; }' > /etc/nginx/conf.d/site.conf`;
  for (const node of cluster.nodes) await cluster.sh(node, configure);
  await cluster.sh(n1, "systole resource create ip ip-address --param address=192.0.2.10/24 --group reports");
  await cluster.sh(n1, "systole resource create server nginx --group reports");

  const probe = readPage("docs/reference/agents/http-check.md").blocks.find(({ text }) =>
    text.includes("create probe"),
  );
  await cluster.sh(n1, probe?.text ?? assert.fail("no recipe"));
  await cluster.runs(n1, "probe");
  await assertHealthy((script) => cluster.attempt(n1, script));
});

test("the recipe of haproxy", { skip }, async (t) => {
  const cluster = await recipeCluster(t, 2, TWO_NODES);
  await cluster.sh("client", "ip address add 192.0.2.21/24 dev lan; ip address add 192.0.2.22/24 dev lan");
  const [program = "", ...words] = cluster.enter("client");
  const server = 'http.createServer((_, out) => out.end("backend")).listen(8080)';
  const backend = spawn(program, [...words, process.execPath, "-e", server], { stdio: "ignore" });
  t.after(() => backend.kill("SIGKILL"));
  await followHealthyRecipe(cluster, "docs/reference/agents/haproxy.md");
  assert.equal(await clientSucceeds(cluster, GET), "backend");
  await failOver(cluster, "balancer");
  assert.equal(await clientSucceeds(cluster, GET), "backend");
});
