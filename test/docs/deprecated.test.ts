// Nothing that an author copies uses a deprecated name: templates, bundled plugins, and the examples of the manual.

import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { after, test } from "node:test";
import { API } from "typescript/unstable/sync";
import { allPages, ROOT } from "./pages.ts";
import { EXAMPLES_DIRECTORY } from "./sdk-page.ts";

/** Shows that the compiler reports both an export and a member. */
const CONTROL = `import type { Context, Tcp } from "systole/sdk";
export const shellOf = (ctx: Context<unknown, { shell: true }>) => ctx.shell;`;

const directory = mkdtempSync(join(tmpdir(), "systole-deprecated-"));
after(() => rmSync(directory, { recursive: true, force: true }));

/** Each use as `FILE: NAME`, as an editor strikes it through. */
function deprecatedUses(include: readonly string[]): string[] {
  const config = join(directory, "tsconfig.json");
  const compilerOptions = { typeRoots: [join(ROOT, "node_modules/@types")] };
  writeFileSync(config, JSON.stringify({ extends: join(ROOT, "tsconfig.json"), compilerOptions, include }));

  const api = new API({ cwd: directory });
  try {
    const project = api.updateSnapshot({ openProjects: [config] }).getProject(config);
    assert.ok(project);

    return project.rootFiles.flatMap((file) =>
      project.program
        .getSuggestionDiagnostics(file)
        .filter(({ reportsDeprecated }) => reportsDeprecated)
        .map(({ pos, end }) => `${file.replace(`${directory}/`, "")}: ${readFileSync(file, "utf8").slice(pos, end)}`),
    );
  } finally {
    api.close();
  }
}

test("no template, bundled plugin or example uses a deprecated name", () => {
  writeFileSync(join(directory, "control.mts"), CONTROL);
  for (const { path, blocks } of allPages().filter(({ path }) => path !== "docs/reference/sdk.md")) {
    for (const { line, text } of blocks.filter(({ language }) => language === "ts"))
      writeFileSync(join(directory, `${basename(path)}-${line}.mts`), text);
  }

  const uses = deprecatedUses([directory, EXAMPLES_DIRECTORY, join(ROOT, "templates"), join(ROOT, "plugins")]);
  assert.deepEqual(uses.sort(), ["control.mts: Tcp", "control.mts: shell"]);
});
