// Each bundled agent has a page whose tables match the agent and whose examples are valid.

import assert from "node:assert/strict";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { parseXml } from "../../runtime/formats/xml.ts";
import { checkUse } from "../../runtime/plugin-host/catalogue/use-check.ts";
import { agentReference, BEGIN, readAgents } from "./agents-page.ts";
import { assertPage, ROOT, readPage } from "./pages.ts";

const agents = await readAgents();

for (const [name, manifest] of agents) {
  const path = `docs/reference/agents/${name}.md`;

  test(`${path} has the parameters and permissions of the agent`, () => {
    const file = join(ROOT, path);
    assert.ok(existsSync(file), `write ${path}: what the agent is for, and an example`);
    const text = readFileSync(file, "utf8");
    const own = text.includes(BEGIN) ? text.slice(0, text.indexOf(BEGIN)) : `${text.trimEnd()}\n\n`;
    assertPage(path, `${own}${agentReference(manifest)}`);
  });

  test(`the examples of ${path} can run`, async () => {
    const all = readPage(path).blocks;
    const example = new RegExp(`type="${name}"|systole resource create \\S+ ${name}\\b`);
    assert.ok(
      all.some(({ text }) => example.test(text)),
      "an example with this agent",
    );
    const blocks = all.filter(({ language }) => language === "xml");
    for (const { text } of blocks) {
      const { children } = parseXml(`<example>${text}</example>`);
      const isConstraint = (one: string) => one.startsWith("rsc_");
      const resources = children.filter((one) => !isConstraint(one.name));
      const constraints = children.filter((one) => isConstraint(one.name));
      const configuration = {
        name: "configuration",
        attributes: {},
        children: [
          { name: "resources", attributes: {}, children: resources },
          { name: "constraints", attributes: {}, children: constraints },
        ],
      };
      const lookup = async ({ name: wanted }: { readonly name: string }) => agents.get(wanted) ?? `no agent ${wanted}`;
      assert.deepEqual(await checkUse(configuration, lookup), []);
    }
  });
}

test("docs/operate/services.md names every agent and its page", () => {
  const index = readPage("docs/operate/services.md").text;
  assert.deepEqual(
    [...agents.keys()].filter((name) => !index.includes(`[${name}](../reference/agents/${name}.md)`)),
    [],
  );
});
