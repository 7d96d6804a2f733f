// docs/metrics.md lists exactly the existing metrics.

import assert from "node:assert/strict";
import { test } from "node:test";
import { formatMetrics } from "../../runtime/advice/metrics/metrics.ts";
import { connectApi } from "../../runtime/client/connection.ts";
import { FakeNode } from "../unit/cli/fake-node.ts";
import { readPage } from "./pages.ts";

test("each metric appears on the page", async (t) => {
  const node = await FakeNode.start();
  t.after(() => node.stop());
  const client = await connectApi(node.socket);
  t.after(() => client.close());
  const text = await formatMetrics(await client.call("status", {}));
  const named = [...text.matchAll(/^# TYPE (\w+) /gm)].map(([, name]) => name);
  const onPage = [...readPage("docs/metrics.md").text.matchAll(/^\| `(\w+)` \|/gm)].map(([, name]) => name);
  assert.ok(named.length > 10);
  assert.deepEqual(onPage, named);
});
