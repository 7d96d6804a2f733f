// Tests on a real node that no response to a read-only user has a command line or an environment.

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { connectApi } from "../../runtime/client/connection.ts";
import { formatXml } from "../../runtime/formats/xml.ts";
import { Cluster, configuration } from "../lab/cluster.ts";

const ALL_TIME = { sinceEpochMs: 0, untilEpochMs: Number.MAX_SAFE_INTEGER, limit: 1_000 };

test("read-only users get no arguments and no environment, and their copy cannot overwrite them", async (t) => {
  const cluster = await Cluster.create(t, { nodes: 1, config: { detectionTimeoutMs: 10_000 } });
  const node = cluster.node("n1");
  await cluster.startAll();
  await cluster.give(node, configuration(cluster, { resources: "" }));
  await cluster.sh(
    node,
    `systole resource create app process --param program=sh --param "arguments=-c 'sleep 999' -p kiwi" --param environment=PW=kiwi`,
  );
  await cluster.runs(node, "app");
  await cluster.attempt(node, `systole resource update app --param "environment=PW=lime kiwi" --force --yes`);
  await cluster.event("the environment is refused", 0, ({ text }) => /NAME=value/.test(text));

  const [reader, administrator] = [await connectApi(node.socketPath), await connectApi(node.socketPath)];
  t.after(() => [reader, administrator].map((one) => one.close()));
  await reader.call("look-only", {});
  await administrator.call("look-only", { keepOutput: true });
  assert.match(JSON.stringify(await administrator.call("cib-query", {})), /-p kiwi/);

  const history = await reader.call("cib-history", { limit: 3 });
  const responses = await Promise.all([
    history,
    ...history.changes.map(({ number }) => reader.call("cib-document", { number })),
    reader.call("status", {}),
    reader.call("overview", {}),
    reader.call("events", ALL_TIME),
    reader.call("why", { resource: "app" }),
    reader.call("checkup", {}),
    reader.call("accounts", {}),
  ]);
  for (const response of responses) assert.doesNotMatch(JSON.stringify(response), /kiwi|lime/);

  const { element } = await reader.call("cib-query", { section: "configuration" });
  assert.deepEqual((await reader.call("cib-check", { configuration: element })).problems, []);
  const file = join(cluster.directory, "redacted.xml");
  writeFileSync(file, formatXml(element));
  const { out } = await cluster.attempt(node, `systole cib apply ${file} --yes --json`);
  assert.equal(JSON.parse(out).error.code, "secrets-missing");
});
