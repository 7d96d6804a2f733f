// Tests generating and checking plugin manual pages, for every bundled plugin.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { appendFileSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { exampleXml } from "../../../runtime/authoring/docs/example-xml.ts";
import { pagesOf } from "../../../runtime/authoring/docs/pages.ts";
import { parseXml } from "../../../runtime/formats/xml.ts";
import { SANDBOXED_KINDS } from "../../../runtime/model/plugin-kinds.ts";
import type { PluginDescription } from "../../../runtime/model/plugins/schema.ts";
import { validateCib } from "../../../runtime/model/validate.ts";
import { bundledFiles, bundledManifest } from "../../../runtime/plugin-host/catalogue/bundled.ts";
import { describePlugin } from "../../../runtime/plugin-host/catalogue/describe.ts";
import { requires } from "../../lab/requires.ts";
import { systole } from "../../unit/cli/fake-node.ts";

const directory = mkdtempSync(join(tmpdir(), "systole-cli-docs-"));
after(() => rmSync(directory, { recursive: true, force: true }));
const run = (...words: string[]) => systole(["docs", "plugins/agents/stateful.ts", "--out", directory, ...words]);

test("pages are written, and a check reports when they are out of date", async () => {
  assert.equal((await run("--check")).code, 1);
  assert.equal((await run()).code, 0);
  assert.equal((await run("--check")).code, 0);
  assert.match(readFileSync(join(directory, "stateful.md"), "utf8"), /^# stateful\n[\s\S]*<clone id="stateful-clone">/);
  appendFileSync(join(directory, "stateful.md"), "\n");
  const { code, err } = await run("--check");
  assert.equal(code, 1);
  assert.match(err, /stateful\.md is missing or outdated\. Write the pages with "systole docs /);
});

/** Uses every part of a page, and characters that are special in Markdown and roff. */
const odd: PluginDescription = {
  kind: "resource-agent",
  name: "odd",
  reference: "ocf:systole:odd",
  file: "odd.ts",
  origin: "configured",
  summary: ".TH is | no `page`",
  trust: "sandboxed",
  verbs: ["start"],
  timeouts: { start: "5s" },
  parameters: [{ name: "a", type: "x|y", description: "'a' \\fB <b>\n.SH b", required: true }],
  permissions: { run: ["a {a} | *"], cluster: ["true"] },
};

test("a plugin's texts are escaped on its pages", () => {
  const [markdown = "", man = ""] = pagesOf(odd).values();
  assert.ok(markdown.includes("\n.TH is \\| no \\`page\\`\n"), markdown);
  assert.ok(markdown.includes("| `a` | x\\|y | required | 'a' \\\\fB \\<b> .SH b |"), markdown);
  assert.ok(markdown.includes("| `run` | `a {a} \\| *` |"), markdown);
  assert.ok(man.includes("\n\\&'a' \\efB <b> .SH b\n"), man);
  assert.equal(man.match(/^\.TH /gm)?.length, 1);
});

test("the example of each plugin is valid in a CIB", async () => {
  for (const kind of SANDBOXED_KINDS) {
    for (const name of bundledFiles(kind).keys()) {
      const manifest = await bundledManifest({ kind, name });
      assert.ok(typeof manifest !== "string", String(manifest));
      const found = { origin: "bundled", file: name, kind, name, trust: "sandboxed", manifest } as const;
      const use = exampleXml(describePlugin(found)).join("\n");
      const isAlert = kind === "alert";
      const cib = parseXml(`<cib validate-with="pacemaker-3.9"><configuration><crm_config/><nodes/>
        <resources>${isAlert ? "" : use}</resources><constraints/>${isAlert ? `<alerts>${use}</alerts>` : ""}</configuration><status/></cib>`);
      const problems = validateCib(cib).filter(({ severity }) => severity === "error");
      assert.deepEqual(problems, [], `${kind} ${name}`);
    }
  }
});

test("man reports no warnings", { skip: requires({ groff: "groff-base" }) }, () => {
  const man = [...pagesOf(odd).values()][1] ?? "";
  const { stdout, stderr } = spawnSync("groff", ["-man", "-Tascii", "-ww"], { input: man, encoding: "utf8" });
  assert.equal(stderr, "");
  assert.match(stdout, /ocf_systole_odd - \.TH is \| no `page`/);
});
