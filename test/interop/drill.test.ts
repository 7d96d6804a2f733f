// Runs `systole drill` on the recipes of nginx and HAProxy.
//
// A drill moves a service to each standby and back. `drill(words, exitCode)` runs the command. `proven` and `failed`
// list the nodes on which the cluster has recorded a passed or a failed drill.

import assert from "node:assert/strict";
import { test } from "node:test";
import { planDrill } from "../../runtime/client/drill/drill.ts";
import { moveResource } from "../../runtime/client/resources/move.ts";
import { followRecipe, recipeCluster, recipeHosts } from "../lab/recipes.ts";
import { requires } from "../lab/requires.ts";
import { operatorOf, outcomes } from "./drill-operator.ts";

const skip = requires("namespaces", "overlays", {
  nginx: "nginx-light",
  haproxy: "haproxy",
  nft: "nftables",
});

test("a drill of an address over a clone of nginx", { skip }, async (t) => {
  const cluster = await recipeCluster(t);
  await followRecipe(cluster, "docs/reference/agents/nginx.md");
  const { session, sh, moves, proven, failed, incidents, drill } = operatorOf(cluster);

  await t.test("keeps the operator's move, and needs a check that passes beforehand", async () => {
    await sh("systole resource update web-ip --meta resource-stickiness=100; systole resource move web-ip n1 --wait");
    await assert.rejects(planDrill(session, "web"), { code: "held" });

    await sh("systole constraint remove cli-prefer-web-ip");
    await assert.rejects(planDrill(session, "web", { checks: ["81"] }), { code: "check-failed" });
    // Without --yes, the command is a usage error.
    assert.equal((await cluster.attempt(cluster.node("n1"), "systole drill web")).code, 64);
  });

  await t.test("proves each standby, and leaves no move", async () => {
    const result = await drill("web", 0);
    assert.deepEqual(result.checks, [{ url: "http://192.0.2.10:80/", answer: "HTTP 200" }]);
    assert.deepEqual(outcomes(result), ["n2 proven", "n3 proven", "n1 proven"]);
    assert.ok(result.steps.every(({ gapMs }) => gapMs !== undefined));
    assert.deepEqual(await proven("web"), ["n1", "n2", "n3"]);
    assert.deepEqual(await incidents(), []);
    assert.deepEqual(await moves("web-ip"), []);
  });

  await t.test("of two at once one runs, and it returns when interrupted", async () => {
    const { run } = await planDrill(session, "web");
    const interrupt = new AbortController();
    const options = { signal: interrupt.signal, onProgress: () => interrupt.abort() };

    const results = await Promise.allSettled([run(options), run(options)]);
    const ran = results.flatMap((result) => (result.status === "fulfilled" ? result.value : []));
    assert.deepEqual(ran.map(outcomes), [["n2 proven", "n1 proven"]]);
    assert.equal(ran[0]?.isProven, false);
  });

  await t.test("skips a banned node, finds a firewall, returns, and withdraws that proof", async () => {
    const rule = "add chain ip wall in { type filter hook input priority 0; }; add rule ip wall in tcp dport 80 drop";
    await cluster.sh(cluster.node("n3"), `nft 'add table ip wall; ${rule}'`);
    await sh("systole resource ban web-ip n2");

    assert.deepEqual(outcomes(await drill("web --check-timeout 4s", 1)), ["n2 skipped", "n3 failed", "n1 returned"]);
    assert.deepEqual(await proven("web"), ["n1", "n2"]);
    assert.deepEqual(await moves("web-ip"), ["cli-ban-web-ip-on-n2"]);
  });

  await t.test("leaves a fault, until a drill passes there", async () => {
    assert.deepEqual(await failed(), ["n3"]);
    assert.match((await cluster.attempt(cluster.node("n1"), "systole doctor --json")).out, /drill web-ip --plan/);

    await cluster.sh(cluster.node("n3"), "nft delete table ip wall");
    await drill("web --to n3", 0);
    assert.deepEqual(await failed(), []);
  });

  await t.test("goes back to a proven standby if the service fails at home", async () => {
    const rule = "add chain ip wall in { type filter hook input priority 0; }; add rule ip wall in tcp dport 80 drop";
    const { run } = await planDrill(operatorOf(cluster).session, "web", { to: "n3", checkTimeoutMs: 4_000 });
    let blocking: Promise<string> | undefined;
    const onProgress = () => {
      blocking ??= sh(`nft 'add table ip wall; ${rule}'`);
    };

    assert.deepEqual(outcomes(await run({ onProgress })), ["n3 proven", "n1 failed"]);
    await blocking;
    await cluster.sh("client", "curl -fsS --noproxy '*' --max-time 10 http://192.0.2.10/");
    assert.deepEqual(await failed(), ["n1"]);

    await sh("nft delete table ip wall; systole resource move web-ip n1 --wait; systole resource clear web-ip");
    await drill("web --to n3", 0);
  });

  await t.test("has proofs that end with a change of a file, or of the definition", async () => {
    await sh("systole resource clear web-ip");
    await cluster.sh(cluster.node("n2"), "echo '# edited' >> /etc/nginx/nginx.conf");
    assert.deepEqual(await proven("web"), ["n1", "n3"]);

    await sh("systole resource update web --param revision=2 --wait");
    assert.deepEqual(await proven("web-ip"), []);
  });
});

test("a drill of HAProxy on two nodes", { skip }, async (t) => {
  const cluster = await recipeHosts(t);
  await followRecipe(cluster, "docs/reference/agents/haproxy.md", (script) =>
    script.replace(/server app1.*/, "monitor-uri /"),
  );
  const { session, sh, moves, failed, drill } = operatorOf(cluster);
  const first = await planDrill(session, "balancer");
  // The first drill leaves the service on the other node, so these names are for the time after it.
  const standby = cluster.node(first.plan.home);
  const home = first.plan.standbys[0]?.node;

  await t.test("stays and reports if the return is refused", async () => {
    let ban: Promise<unknown> | undefined;
    const result = await first.run({
      onProgress: () => {
        ban ??= moveResource(session, "balancer-ip", { from: standby.name }).apply();
      },
    });
    await ban;

    assert.deepEqual([outcomes(result), result.isProven], [[`${home} proven`], false]);
    assert.deepEqual(await moves("balancer-ip"), [`cli-ban-balancer-ip-on-${standby.name}`]);
    await sh("systole resource update balancer --meta resource-stickiness=100; systole resource clear balancer-ip");
  });

  await t.test("names a start that fails, and then skips the node", async () => {
    const { run } = await planDrill(session, "balancer");
    await cluster.sh(standby, "echo mistake >> /etc/haproxy/haproxy.cfg");

    const kinds = new Set<string>();
    const result = await run({ onProgress: ({ kind }) => kinds.add(kind) });
    assert.ok(kinds.has("incident"));
    assert.deepEqual(outcomes(result), [`${standby.name} failed`, `${home} returned`]);
    assert.match(result.steps[0]?.cause ?? "", /mistake/);
    assert.deepEqual(await moves("balancer-ip"), []);
    assert.deepEqual(outcomes(await drill("balancer", 1)), [`${standby.name} skipped`]);

    assert.deepEqual(await failed(), [standby.name]);
    await sh("systole drill balancer --dismiss");
    assert.deepEqual(await failed(), []);
  });
});
