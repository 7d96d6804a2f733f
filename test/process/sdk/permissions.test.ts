// Compiles small plugins to test that permissions are enforced by types: declared capabilities compile, undeclared ones
// do not, and the error names the capability.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { fileURLToPath } from "node:url";

const ROOT = fileURLToPath(new URL("../../..", import.meta.url));
const directory = mkdtempSync(join(tmpdir(), "systole-types-"));
after(() => rmSync(directory, { recursive: true, force: true }));

/** A resource agent with these permissions, whose start does this. */
function agent(permissions: string, start: string): string {
  return `import { defineResourceAgent, Type } from "systole/sdk";
export default defineResourceAgent({
  name: "probe", summary: "Probe", parameters: Type.Object({ port: Type.Integer({ default: 1 }) }), ${permissions}
  async monitor() { return "stopped"; },
  async start(ctx) { ${start} },
  async stop() {},
});
`;
}

/** Examples that users will paste from the manual, under their names there. */
const PASTED = Object.fromEntries(
  Array.from(
    ["write-a-plugin", "test-in-a-cluster", "conformance"]
      .map((page) => readFileSync(join(ROOT, `docs/plugins/${page}.md`), "utf8"))
      .join("")
      .matchAll(/(?:<!-- file: [\w-]+\/(\S+) -->\n)?```ts\n([\s\S]*?)```/g),
    ([, file, text = ""], index) => [file ?? `pasted-${index}.ts`, { text }],
  ),
);

/** Each file's source and expected compiler error, if any. */
const SNIPPETS: Readonly<Record<string, { readonly text: string; readonly error?: RegExp }>> = {
  "declared.ts": { text: agent(`permissions: { run: ["ip"] },`, `await ctx.run("ip", ["-V"]);`) },
  ...PASTED,
  "my-agent.ts": { text: agent("", "") },
  "no-cluster.ts": {
    text: agent(
      `permissions: { attributes: ["a"] },`,
      `await ctx.attributes.get("a", "n2"); await ctx.cluster.nodes();`,
    ),
    error: /TS2339: Property 'cluster' does not exist/,
  },
  "nothing-declared.ts": { text: agent("", `await ctx.run("ip");`), error: /TS2339: Property 'run' does not exist/ },
  "other-declared.ts": {
    text: agent(`permissions: { net: ["{port}"] },`, `await ctx.fetch("http://a"); await ctx.run("ip");`),
    error: /TS2339: Property 'run' does not exist/,
  },
  "read-is-not-write.ts": {
    text: agent(
      `permissions: { read: ["/etc/*"] },`,
      `await ctx.fs.readText("/etc/x"); await ctx.fs.writeText("/etc/x", "");`,
    ),
    error: /TS2339: Property 'writeText' does not exist/,
  },
  "both.ts": {
    text: agent(
      `permissions: { read: ["/a"], write: ["/a"] },`,
      `await ctx.fs.readText("/a"); await ctx.fs.writeText("/a", "");`,
    ),
  },
  "no-score.ts": {
    text: agent(`permissions: { run: [] },`, "await ctx.promotionScore(1);"),
    error: /TS2339: Property 'promotionScore' does not exist/,
  },
  "unknown-permission.ts": { text: agent(`permissions: { root: ["yes"] },`, ""), error: /TS2322|TS2353/ },
  "parameters.ts": { text: agent("", "const port: number = ctx.params.port; void port;") },
  "unknown-parameter.ts": {
    text: agent("", "void ctx.params.prot;"),
    error: /TS2551: Property 'prot' does not exist|TS2339: Property 'prot'/,
  },
  "half-promotion.ts": {
    text: agent("promotion: { async promote() {} },", ""),
    error: /TS2741: Property 'demote' is missing/,
  },
  "wrong-state.ts": {
    text: agent("", "").replace('"stopped"', '"off"'),
    error: /TS2322: Type '.*"off".*' is not assignable|TS2322/,
  },
};

test("undeclared capabilities do not compile", () => {
  assert.ok(Object.keys(PASTED).length >= 4);
  symlinkSync(join(ROOT, "node_modules"), join(directory, "node_modules"));
  for (const [file, { text }] of Object.entries(SNIPPETS)) writeFileSync(join(directory, file), text);
  const options = {
    extends: join(ROOT, "tsconfig.json"),
    compilerOptions: {
      noUnusedParameters: false,
      paths: {
        "systole/sdk": [join(ROOT, "sdk/mod.ts")],
        "systole/sdk/testing": [join(ROOT, "sdk/testing/mod.ts")],
        "systole/testing": [join(ROOT, "runtime/testing/mod.ts")],
      },
      typeRoots: [join(ROOT, "node_modules/@types")],
    },
    include: ["*.ts"],
  };
  writeFileSync(join(directory, "package.json"), JSON.stringify({ type: "module" }));
  writeFileSync(join(directory, "tsconfig.json"), JSON.stringify(options));
  const compiler = join(ROOT, "node_modules/typescript/bin/tsc");
  const { stdout } = spawnSync(process.execPath, [compiler, "--noEmit", "-p", directory, "--pretty", "false"], {
    cwd: directory,
    encoding: "utf8",
  });
  for (const [file, { error }] of Object.entries(SNIPPETS)) {
    const output = stdout.split("\n").filter((line) => line.startsWith(`${file}(`));
    if (error === undefined) assert.deepEqual(output, [], file);
    else
      assert.ok(
        output.length > 0 && output.every((line) => error.test(line)),
        `${file}: ${output.join("\n") || "it compiles"}\n${stdout}`,
      );
  }
});
