// Tests that a service whose type is a path, an option or a pattern is refused before it is configured. `severities`
// lists the verdict of a node's check, and then that of the validation of a stored CIB.

import assert from "node:assert/strict";
import { test } from "node:test";
import { element } from "../../../../runtime/kernel/cib/element.ts";
import { validateCib } from "../../../../runtime/model/validate.ts";
import { checkUse } from "../../../../runtime/plugin-host/catalogue/use-check.ts";

async function severities(agentClass: string, type: string): Promise<string[]> {
  const resources = element("resources", {}, [element("primitive", { id: "mail", class: agentClass, type })]);
  const sections = ["crm_config", "nodes", "constraints"].map((name) => element(name));
  const configuration = element("configuration", {}, [...sections, resources]);
  const onNode = await checkUse(configuration, async () => "no plugins");
  const inFile = validateCib(element("cib", {}, [configuration]));
  return [...onNode, ...inFile].filter(({ code }) => code === "service-name").map(({ severity }) => severity);
}

for (const agentClass of ["lsb", "systemd", "service"]) {
  test(`${agentClass}: the node refuses such a type, and a stored configuration with one stays valid`, async () => {
    for (const type of ["../x", "-Hx", "a/b", "*", "a b", "x".repeat(256)])
      assert.deepEqual(await severities(agentClass, type), ["error", "warning"], type);
    for (const type of ["postfix", "postgresql@15-main", "srv-my\\x2ddata.mount"])
      assert.deepEqual(await severities(agentClass, type), [], type);
  });
}
