// Each bundled plugin is built into one self-contained file that matches its name and imports only Node's built-in
// modules.

import assert from "node:assert/strict";
import { existsSync, readdirSync, readFileSync, statSync } from "node:fs";
import { test } from "node:test";
import { fileURLToPath, pathToFileURL } from "node:url";
import { KINDS, PLUGIN_KINDS } from "../../runtime/model/plugin-kinds.ts";
import { API_VERSIONS } from "../../runtime/plugin-host/catalogue/api-version.ts";
import { checkManifest } from "../../runtime/plugin-host/catalogue/manifest.ts";
import { summarize } from "../../runtime/plugin-host/catalogue/summary.ts";

const ROOT = fileURLToPath(new URL("../..", import.meta.url));
/** All of TypeBox would add 170 kB. A plugin that exceeds this has pulled in a dependency. */
const maxBytesOf = (name: string) => (name === "postgresql" ? 280_000 : 220_000);

test("every plugin is built, self-contained and small, and matches its name", {
  skip: existsSync(`${ROOT}dist/.built`) ? false : "missing: dist (npm run build)",
}, async () => {
  for (const kind of readdirSync(`${ROOT}plugins`)) {
    for (const entry of readdirSync(`${ROOT}plugins/${kind}`)) {
      // A directory of shared code is not a plugin.
      if (!entry.endsWith(".ts") && !existsSync(`${ROOT}plugins/${kind}/${entry}/mod.ts`)) continue;
      const name = entry.replace(/\.ts$/, "");
      const file = `${ROOT}dist/plugins/${kind}/${name}.mjs`;
      const imports = [...readFileSync(file, "utf8").matchAll(/^import .* from "([^"]+)";$/gm)].map(
        ([, from]) => from ?? "",
      );
      assert.deepEqual(
        imports.filter((from) => !from.startsWith("node:")),
        [],
        file,
      );
      assert.ok(statSync(file).size <= maxBytesOf(name), `${file} has ${statSync(file).size} bytes`);
      const module: unknown = await import(pathToFileURL(file).href);
      assert.ok(typeof module === "object" && module !== null && "default" in module);
      const plugin = checkManifest(summarize(module.default, PLUGIN_KINDS, API_VERSIONS), file);
      assert.equal(plugin.name, name);
      assert.equal(KINDS[plugin.kind].folder, kind);
    }
  }
});
