// Runs the same snippets in Node.js, which is this process, and in a plugin in the real sandbox. The results
// must be equal, unless the sandbox throws because it does not support something.

import assert from "node:assert/strict";
import { chmodSync, mkdirSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { describe, test } from "node:test";
import type { Permissions } from "../../../sdk/mod.ts";
import { sandboxed, scratchDirectory } from "./sandboxed.ts";
import { startServers } from "./snippet-servers.ts";
import { MODULES } from "./snippets/modules.ts";
import { serialize, type World } from "./snippets/snippet.ts";

const scratch = scratchDirectory();
chmodSync(scratch, 0o755);
const world: World = { directory: join(scratch, "world"), ...(await startServers(scratch)) };
const resultFile = join(scratch, "result.json");

const PERMISSIONS: Permissions = {
  shell: true,
  read: [`${scratch}/**`, "/", "/proc"],
  write: [`${scratch}/**`],
  net: [
    "127.0.0.1:*/tcp",
    "localhost:*/tcp",
    "127.0.0.1:*/udp",
    "localhost:*/udp",
    "0.0.0.0:0/udp",
    "*.localhost",
    "127.0.0.5",
  ],
  listen: ["127.0.0.1:*/tcp", "[::1]:*/tcp"],
  unix: [`${scratch}/*`],
};

const SOURCE = `import { MODULES } from "./modules.ts";
import { serialize } from "./snippet.ts";
const steps = {
  async run({ params, fs }) {
    const [module, title] = JSON.parse(params.key);
    let result;
    try {
      result = await MODULES[module][title](${JSON.stringify(world)});
    } catch (error) {
      result = error.code === "unimplemented" ? "(unsupported)" : "(thrown) " + error.stack;
    }
    await fs.writeText(${JSON.stringify(resultFile)}, serialize(result));
  },
};`;

const plugin = sandboxed(PERMISSIONS, SOURCE, { files: join(import.meta.dirname, "snippets") });

async function inEmptyDirectory(run: () => Promise<string>): Promise<unknown> {
  rmSync(world.directory, { recursive: true, force: true });
  mkdirSync(world.directory);
  return JSON.parse(await run());
}

for (const [module, snippets] of Object.entries(MODULES)) {
  describe(module, () => {
    for (const [title, snippet] of Object.entries(snippets)) {
      test(title, { skip: snippet.needsRoot && process.getuid?.() !== 0 && "needs root" }, async () => {
        const expected = snippet.isUnsupported
          ? "(unsupported)"
          : await inEmptyDirectory(async () => serialize(await snippet(world)));

        const actual = await inEmptyDirectory(async () => {
          await plugin.result("run", { key: JSON.stringify([module, title]) }, 20_000);
          return readFileSync(resultFile, "utf8");
        });

        assert.deepEqual(actual, expected);
      });
    }
  });
}
