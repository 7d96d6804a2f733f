// Checks that runtime/config/known.ts is generated from the schemas of the bundled plugins, so that each parameter has
// one source.

import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { knownText, type NamedAgent } from "../../../runtime/client/config/declarations.ts";
import { bundledFiles, bundledManifest } from "../../../runtime/plugin-host/catalogue/bundled.ts";
import { describeParameters } from "../../../runtime/plugin-host/catalogue/parameters.ts";
import { ROOT } from "../../docs/pages.ts";

const FILE = join(ROOT, "runtime/config/known.ts");
const OPENING = `// Type declarations of the bundled plugins, for editors. Generated; after a change of a plugin, run: npm run golden -- --rewrite

`;

async function bundled(kind: "resource-agent" | "fence-device"): Promise<NamedAgent[]> {
  const manifests = await Promise.all([...bundledFiles(kind).keys()].map((name) => bundledManifest({ kind, name })));
  return manifests.map((manifest) => {
    assert.ok(typeof manifest !== "string", String(manifest));
    return { name: manifest.name, summary: manifest.summary, parameters: describeParameters(manifest.parameters) };
  });
}

test("systole/config knows the agents and devices of the release", async () => {
  const text = `${OPENING}${knownText(await bundled("resource-agent"), await bundled("fence-device"))}`;
  if (process.env["SYSTOLE_GOLDEN_REWRITE"] === "1") writeFileSync(FILE, text);
  assert.equal(readFileSync(FILE, "utf8"), text, 'regenerate it with "npm run golden -- --rewrite"');
});
