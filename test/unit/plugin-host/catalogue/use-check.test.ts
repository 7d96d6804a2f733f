// The cost of checking a configuration against its plugins.

import assert from "node:assert/strict";
import { test } from "node:test";
import { element } from "../../../../runtime/kernel/cib/element.ts";
import { checkUse } from "../../../../runtime/plugin-host/catalogue/use-check.ts";

test("each plugin is looked up once, however many resources use it", async () => {
  const agents = ["dummy", "nginx", "dummy", "dummy"].map((type) => ({ class: "ocf", provider: "systole", type }));
  const primitives = [...agents, { class: "stonith", type: "systole:dummy" }].map((agent, at) =>
    element("primitive", { id: `r${at}`, ...agent }),
  );
  const asked: string[] = [];

  await checkUse(element("configuration", {}, [element("resources", {}, primitives)]), async ({ kind, name }) => {
    asked.push(`${kind} ${name}`);
    return "It is missing.";
  });
  assert.deepEqual(asked, ["resource-agent dummy", "resource-agent nginx", "fence-device dummy"]);
});
