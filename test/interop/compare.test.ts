// Tests `systole compare`, which finds differences between the nodes' files, with the manual's recipe of nginx.

import assert from "node:assert/strict";
import { test } from "node:test";
import { compareFiles } from "../../runtime/client/diagnostics/compare.ts";
import { checkup } from "../../runtime/client/diagnostics/doctor.ts";
import { whatIf } from "../../runtime/client/diagnostics/what-if.ts";
import { readStatus } from "../../runtime/client/read-status.ts";
import { eventually } from "../eventually.ts";
import { followRecipe, recipeCluster } from "../lab/recipes.ts";
import { requires } from "../lab/requires.ts";

const skip = requires("namespaces", "overlays", { nginx: "nginx-light" });
const SITE = "/etc/nginx/conf.d/site.conf";

test("an edit is shown and can be accepted, and a missing include is a fault", { skip }, async (t) => {
  const cluster = await recipeCluster(t, 2, { quorum: { twoNode: true } });
  const [first, second] = [cluster.node("n1"), cluster.node("n2")];
  for (const node of cluster.nodes)
    await cluster.sh(node, `echo 'server { listen 127.0.0.1:8082; return 200; }' > ${SITE}`);
  await followRecipe(cluster, "docs/reference/agents/nginx.md");

  const client = cluster.client(first);
  const exitCode = async (line: string) => (await cluster.attempt(first, `systole ${line}`)).code;
  const differences = async () => {
    const { comparisons } = await compareFiles(client, "web-clone");
    return comparisons.flatMap((pair) => pair.differences.map(({ severity, path }) => `${severity} ${path}`));
  };
  await eventually(async () => (await checkup(client)).readiness?.evidence?.compared.includes("web"), "files match");
  const since = cluster.watch.events.length;

  await cluster.sh(second, `echo '# edited' >> ${SITE}`);
  assert.deepEqual(await differences(), [`difference ${SITE}`]);
  for (const command of ["compare", "doctor || true", "status", "what-if"])
    assert.ok((await cluster.sh(second, `systole ${command}`)).includes(SITE), command);
  assert.notEqual(await exitCode("compare web --accept /etc/ngnix"), 0);
  // The second acceptance changes nothing.
  for (const changed of [true, false])
    assert.equal(
      JSON.parse(await cluster.sh(first, `systole compare web-clone --accept ${SITE} --json`)).changed,
      changed,
    );
  assert.deepEqual(await differences(), [`accepted ${SITE}`]);

  await cluster.sh(second, `rm ${SITE}`);
  assert.equal(await exitCode("compare"), 1);
  const { findings, readiness } = await checkup(client);
  assert.ok(findings.some(({ command }) => command === "systole compare web"));
  assert.deepEqual(readiness?.faults, []);
  assert.deepEqual(
    (await whatIf(client)).losses.map(({ verdict }) => verdict),
    ["unknown", "survives"],
  );
  assert.notEqual(await exitCode(`compare web --accept ${SITE}`), 0);

  const isConfirmed = async () => (await readStatus(client)).readiness?.faults[0]?.code === "missing-file";
  await eventually(isConfirmed, "the fault is confirmed");

  assert.equal(await exitCode(`compare web --ignore ${SITE}`), 0);
  assert.deepEqual(await differences(), []);
  assert.deepEqual(
    cluster.watch.events.slice(since).filter(({ code }) => /^(start|stop|reload)/.test(code)),
    [],
  );
});
