// Runs the recipe of the agent container with a real Podman, under a client.

import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually } from "../eventually.ts";
import { followHealthyRecipe, recipeHosts } from "../lab/recipes.ts";
import { requires } from "../lab/requires.ts";
import { PODMAN, PODMAN_SET_UP } from "./engines.ts";
import { EXIT, RecipeService } from "./recipe-service.ts";

const skip = requires("namespaces", "overlays", PODMAN, {
  iptables: "iptables",
  "/usr/lib/cni/bridge": "containernetworking-plugins",
  curl: "curl",
});

const MAIN_PID = "$(cat /run/systole-containers/site.pid)";
const CONTAINERS = "podman ps --all --format '{{.Names}}'";
const IMAGE = "image=localhost/site:1";

test("the recipe of container", { skip }, async (t) => {
  const cluster = await recipeHosts(t, PODMAN_SET_UP);
  const site = new RecipeService(cluster, "site");
  await followHealthyRecipe(cluster, "docs/reference/agents/container.md");
  // From here on, only an event can trigger a recovery.
  await site.monitorEvery("1h");
  const client = site.client(t, () => "curl -fsS --max-time 1 http://192.0.2.10:8080/");
  const [first, second] = await site.nodes();
  assert.equal((await client.served()).answer, first.name);

  await t.test("it survives a restart of its node, and its death is an event", async () => {
    const pid = await cluster.sh(first, `echo ${MAIN_PID}`);
    await site.survivesNodeRestart();
    assert.equal(await cluster.sh(first, `echo ${MAIN_PID}`), pid);

    await site.recoversFrom(`kill -KILL ${MAIN_PID}`);
    await client.served();
  });

  await t.test("a move leaves nothing behind", async () => {
    await site.systole(`resource move site ${second.name} --wait`);
    assert.equal((await client.served()).answer, second.name);
    assert.equal(await cluster.sh(first, `${CONTAINERS}; ls /run/systole-containers`), "");
  });

  await t.test("while Podman's database is locked, it is degraded, and a stop still ends it", async () => {
    const hold =
      "flock /var/lib/containers/storage/libpod/bolt_state.db sh -c 'echo $$ > /run/lock.pid; exec sleep 120'";
    await site.systole("resource unmanage site");
    await cluster.sh(second, `${hold} >/dev/null 2>&1 & until test -s /run/lock.pid; do sleep 0.05; done`);
    const agent = `container --resource site --timeout 6s --params ${IMAGE} killAfter=0`;

    assert.match(await site.agentRun(second, `monitor ${agent}`, EXIT.success), /degraded/i);
    await site.agentRun(second, `stop ${agent}`, EXIT.success);
    assert.equal((await cluster.attempt(second, "pgrep -f '^/bin/busybox httpd'")).code, 1);

    await cluster.sh(second, "kill $(cat /run/lock.pid)");
    await site.systole("resource manage site");
    await site.systole("resource cleanup site");
    await client.served();
  });
  await client.stop();

  await t.test("a missing image is not ready, and another's container is left alone", async () => {
    assert.match(await site.agentRun(first, "preflight container --params image=localhost/no:1", EXIT.failure), /pull/);

    await cluster.sh(first, "podman run -d --name theirs --network none localhost/site:1 /bin/busybox sleep 600");
    const agent = `container --resource theirs --params ${IMAGE}`;
    assert.match(await site.agentRun(first, `start ${agent}`, EXIT.failure), /has not created/);
    await site.agentRun(first, `stop ${agent}`, EXIT.success);
    assert.equal(await cluster.sh(first, "podman ps --format '{{.Names}}'"), "theirs");
  });

  await t.test("variables arrive, a stop lets it save, and its volumes stay", async () => {
    const script = `trap 'echo "$HOME $KEY" > /data/saved; exit' TERM; echo > /up; /bin/busybox sleep 600 & wait`;
    await cluster.sh(
      first,
      `cat > /srv/job <<'END'\n${script}\nEND\necho 'KEY=a b#c' > /etc/job.env; chmod 600 /etc/job.env`,
    );
    await site.systole(`resource create job container --on ${first.name} --wait --param ${IMAGE} --param network=none \
      --param 'command=/bin/busybox sh /job' --param 'volumes=/srv/job:/job kept:/data /anonymous' \
      --param environment=HOME=/x --param secretEnvironment=secret:file:/etc/job.env \
      --param 'healthCommand=/bin/busybox test -e /up'`);
    assert.equal(
      (await cluster.attempt(first, "grep -l 'b[#]c' /proc/[0-9]*/cmdline /run/systole-containers/* | grep .")).out,
      "",
    );

    await cluster.sh(first, "rm /etc/job.env; systole resource stop job --wait");
    assert.equal(await cluster.sh(first, "cat /var/lib/containers/storage/volumes/kept/_data/saved"), "/x a b#c");
    assert.equal(await cluster.sh(first, "podman volume ls --quiet | wc -l"), "2");
  });

  await t.test("a failed start has the program's message", async () => {
    const agent = `container --resource bad --params ${IMAGE} network=none 'command=/bin/busybox cat /shop.conf' readyUrl=http://127.0.0.1:1/`;
    const output = await site.agentRun(first, `start ${agent}`, EXIT.failure);
    assert.match(output, /has exited.*its last output: `cat: can't open '\/shop.conf'/);
  });

  await t.test("a frozen container is restarted", async () => {
    await site.systole(`resource update site --op "monitor interval=1s timeout=8s" --wait`);
    await site.recoversFrom(`kill -STOP ${MAIN_PID}`);
    await eventually(() => cluster.sh("client", "curl -fsS --max-time 1 http://192.0.2.10:8080/"), "the page");
  });
  site.assertNoStopFailed();
});
