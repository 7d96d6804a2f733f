// What the table of methods demands before a handler runs.

import assert from "node:assert/strict";
import { test } from "node:test";
import { withAdmission } from "../../../runtime/api/node-api.ts";
import { stubHandlers } from "./stub-handlers.ts";

const ANN = { role: "change", uid: 1_000, user: "ann@n1" } as const;
const REQUEST = { who: "bob", name: "plug" };

test("a stopping node refuses only the methods that are marked", () => {
  const host = { stopping: false };
  const handlers = withAdmission(host, stubHandlers({}));
  assert.ok(handlers["secret-delete"](REQUEST, ANN));

  host.stopping = true;
  assert.throws(() => handlers["secret-delete"](REQUEST, ANN), { code: "stopping" });
  assert.ok(handlers["cluster-tool"]({ name: "crm_node", words: [] }, ANN));
});

test("a handler gets the claimed caller only with the verified user", () => {
  const handlers = withAdmission({ stopping: false }, stubHandlers({ "secret-get": ({ who }) => ({ value: who }) }));
  assert.deepEqual(handlers["secret-get"](REQUEST, ANN), { value: "ann@n1 (for bob)" });
});
