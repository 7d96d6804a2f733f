// Follows "Start a first service" of docs/start/setup.md on a new cluster, and checks that the safety judge notices
// each kind of exposure.

import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually } from "../eventually.ts";
import { configuration } from "../lab/cluster.ts";
import { followProcedure, recipeMachines } from "../lab/recipes.ts";
import { requires } from "../lab/requires.ts";
import { exposures } from "../lab/safety/judge.ts";

const skip = requires("namespaces", "overlays", { "/usr/bin/python3": "python3", curl: "curl" });

/** One mistake of each kind. The closed file and the secret are none. */
const MISTAKES = `mkdir /srv/empty
systole resource create files process --param program=/usr/bin/python3 --param "arguments=-m http.server 8001" \\
  --param readyUrl=http://127.0.0.1:8001/ --on n1
systole resource create empty process --param program=/usr/bin/python3 --param "arguments=-m http.server 8002" \\
  --param readyUrl=http://127.0.0.1:8002/ --on n1 --param directory=/srv/empty
systole resource create idle process --param program=/usr/bin/tail --param "arguments=-F my-other-password" --on n1
echo my-password > /srv/open; install -m 600 /srv/open /srv/closed
echo my-secret-password | systole secret set kept`;

test("a first service on a new cluster", { skip }, async (t) => {
  const cluster = await recipeMachines(t);
  const first = cluster.node("n1");
  await cluster.startAll();
  // The placeholder uses up the whole timeout of a fence.
  const options = { "stonith-timeout": "3s" };
  await cluster.give(first, configuration(cluster, { options, fencing: "", resources: "" }));

  await cluster.sh(first, "systole defaults set resource-stickiness 1");

  await t.test("it answers on its node, and not as root", async () => {
    await followProcedure(cluster, { page: "docs/start/setup.md", name: "first service" });

    const active = cluster.node(await cluster.runs(first, "hello"));
    await eventually(() => cluster.sh(active, "curl -fsS http://127.0.0.1:8080/"), "the page");
    assert.deepEqual(await exposures(cluster), []);
    assert.equal(await cluster.sh(active, "ps -o user= -p $(pgrep --ns $$ --nslist net -f 'http[.]server')"), "nobody");
  });

  await t.test("the judge notices each kind of exposure", async () => {
    await cluster.sh(first, MISTAKES);

    assert.deepEqual(await exposures(cluster, ["*:8001"]), [
      "a password is in the arguments of /usr/bin/tail -F my-other-password",
      "every user can read a password in /srv/open",
      "port 8001/tcp gives out the machine's files",
      "port 8002/tcp admits a client without a login",
      "the stored configuration has my-other-password",
    ]);
  });

  await t.test("it fails over, while any other service waits for a confirmed fence", async () => {
    await cluster.sh(first, "systole resource create guarded dummy");
    for (const id of ["hello", "guarded"])
      await cluster.sh(first, `systole resource move ${id} n3; systole resource clear ${id}`);
    const since = cluster.watch.events.length;

    await cluster.powerOff(cluster.node("n3"));

    await cluster.event("hello starts", since, { code: "start-done", resource: "hello" });
    await cluster.event("the fence fails", since, { code: "fence-failed" });
    assert.ok(
      !cluster.watch.events.slice(since).some(({ code, resource }) => code === "start" && resource === "guarded"),
    );
  });
});
