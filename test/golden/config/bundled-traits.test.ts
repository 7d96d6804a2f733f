// Checks that runtime/model/plugins/bundled-traits.ts is generated from the declarations of the bundled plugins.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { referenceOf } from "../../../runtime/model/plugin-kinds.ts";
import { BUNDLED_TRAITS } from "../../../runtime/model/plugins/bundled-traits.ts";
import type { KnownTraits } from "../../../runtime/model/plugins/schema.ts";
import { knownTraitsOf } from "../../../runtime/model/plugins/traits.ts";
import { bundledFiles, bundledManifest } from "../../../runtime/plugin-host/catalogue/bundled.ts";
import { describeParameters } from "../../../runtime/plugin-host/catalogue/parameters.ts";
import { ROOT } from "../../docs/pages.ts";

const FILE = join(ROOT, "runtime/model/plugins/bundled-traits.ts");
const OPENING = `// The traits that the bundled plugins declare. Generated; after a change of a plugin, run: npm run golden -- --rewrite

import type { KnownTraits } from "./schema.ts";

export const BUNDLED_TRAITS: Readonly<Record<string, KnownTraits>> = `;

test("the model has the traits that the bundled plugins declare", async () => {
  const declared: Record<string, KnownTraits> = {};
  for (const kind of ["resource-agent", "fence-device"] as const) {
    for (const name of [...bundledFiles(kind).keys()].sort()) {
      const manifest = await bundledManifest({ kind, name });
      assert.ok(typeof manifest !== "string", String(manifest));
      const traits = knownTraitsOf({ ...manifest, parameters: describeParameters(manifest.parameters) });
      if (traits !== undefined) declared[referenceOf(kind, name)] = traits;
    }
  }

  if (process.env["SYSTOLE_GOLDEN_REWRITE"] === "1") {
    writeFileSync(FILE, `${OPENING}${JSON.stringify(declared)};\n`);
    execFileSync(join(ROOT, "node_modules/.bin/biome"), ["format", "--write", FILE], { cwd: ROOT });
  } else assert.deepEqual(BUNDLED_TRAITS, declared, 'regenerate it with "npm run golden -- --rewrite"');
});
