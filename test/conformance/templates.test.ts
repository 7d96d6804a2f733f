// Each template becomes a project, as with `npm run new`: it passes its own test, it type-checks, and a node can load
// it.

import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { cpSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, dirname, join } from "node:path";
import { after, before, describe, test } from "node:test";
import { fileURLToPath } from "node:url";
import { createProject } from "../../runtime/authoring/new.ts";
import { MINIMAL_TEMPLATE, PROJECT_KINDS, templatesOf } from "../../runtime/authoring/project/templates.ts";
import { vendorRelease } from "../../runtime/authoring/project/vendor.ts";
import { createLoader } from "../../runtime/plugin-host/catalogue/loader.ts";
import { describeInSandbox } from "../../runtime/plugin-host/sandbox/describe.ts";

const TEMPLATES = fileURLToPath(new URL("../../templates", import.meta.url));
const folder = mkdtempSync(join(tmpdir(), "systole-new-"));
after(() => rmSync(folder, { recursive: true, force: true }));

/** Runs a script of a project's package.json, as npm would; the surrounding test run must not leak into it. */
function runScript(project: string, script: string): { readonly status: number | null; readonly printed: string } {
  const { NODE_TEST_CONTEXT: _, ...inherited } = process.env;
  const PATH = `${project}/node_modules/.bin:${dirname(process.execPath)}:${inherited["PATH"]}`;
  // One thread and less garbage collection halve the compiler's CPU time.
  const env = { ...inherited, PATH, GOGC: "400" };
  const command = manifestOf(project).scripts[script]?.replaceAll("tsc ", "tsc --singleThreaded ");
  assert.ok(command, `${project} has no script ${script}`);
  const { status, stdout, stderr } = spawnSync("sh", ["-c", command], { cwd: project, env, encoding: "utf8" });
  return { status, printed: `${stdout}${stderr}` };
}

function passes(project: string, script: string): string {
  const { status, printed } = runScript(project, script);
  assert.equal(status, 0, `npm run ${script} in ${project}:\n${printed}`);
  return printed;
}

function manifestOf(project: string): Record<"scripts" | "devDependencies", Record<string, string>> {
  return JSON.parse(readFileSync(join(project, "package.json"), "utf8"));
}

const ALL = PROJECT_KINDS.flatMap((kind) =>
  templatesOf(kind).map((template) => ({
    kind,
    template,
    directory: template === MINIMAL_TEMPLATE ? kind : `${kind}-${template}`,
  })),
);

before(async () => {
  for (const { kind, template, directory } of ALL) await createProject(kind, `my-${directory}`, folder, template);
});

test("each template can be chosen", async () => {
  assert.deepEqual(ALL.map(({ directory }) => directory).sort(), readdirSync(TEMPLATES).sort());
});

for (const { kind, directory } of ALL) {
  describe(`a project of templates/${directory}`, () => {
    const name = `my-${directory}`;
    const project = join(folder, name);

    test("has its name everywhere", async () => {
      const tested = readdirSync(join(TEMPLATES, directory)).find((file) => file.endsWith(".test.ts")) ?? "";
      for (const file of [`${name}.ts`, `${name}.test.ts`, "README.md", "package.json"]) {
        const text = readFileSync(join(project, file), "utf8");
        assert.ok(kind === "cluster" || text.includes(name), file);
        assert.ok(!text.includes(basename(tested, ".test.ts")), `${file} still has the template's name`);
      }
    });

    test("passes its own test", async () => {
      const printed = passes(project, "test");
      assert.match(printed, kind === "cluster" ? /when n1 dies, the shop is back/ : new RegExp(`\\w ${name}$`, "m"));
      assert.match(printed, /fail 0/);
    });
  });
}

test("every template passes its type check", async () => {
  passes(join(folder, "my-cluster"), "types");

  // All plugin projects have the same settings, and most of a check goes into the SDK's types.
  const project = await createProject("alert", "all", folder);
  for (const { kind, directory } of ALL)
    if (kind !== "cluster") cpSync(join(TEMPLATES, directory), join(project, directory), { recursive: true });
  passes(project, "types");
});

test("a node that names their files loads a project of each kind of plugin", async () => {
  const kinds = PROJECT_KINDS.filter((kind) => kind !== "cluster");
  const loader = createLoader({
    plugins: kinds.map((kind) => `./my-${kind}/my-${kind}.ts`),
    pluginsBase: folder,
    bundleFolder: join(folder, "bundles"),
    evaluate: describeInSandbox,
  });
  const plugins = await loader.all();

  for (const kind of kinds) {
    const found = plugins.find(({ name }) => name === `my-${kind}`);
    assert.equal(found?.problem, undefined);
    assert.equal(found?.kind, kind);
  }
});

/** Lines of a plugin that must pass the type check. */
const WORKS = [
  'import { $, glob, type ProcessOutput, retry } from "zx";',
  'import { Redis } from "ioredis";',
  'import { execFile } from "node:child_process";',
  'import { EventEmitter } from "node:events";',
  'import fs, { type Stats } from "node:fs";',
  'import { readFile } from "node:fs/promises";',
  'import { connect } from "node:net";',
  'import { promisify } from "node:util";',
  "export const output: ProcessOutput = await retry(2, () => $`ls`.nothrow());",
  'export const names: string[] = await glob("*");',
  'export const text: string = await readFile("/a", "utf8");',
  'export const stats: Stats = await fs.promises.stat("/a");',
  'export const said: string = (await promisify(execFile)("ls")).stdout;',
  "export const emitters: EventEmitter[] = [connect(1).setNoDelay(), new Redis().stream];",
  'export const answer: Response = await fetch(new URL("http://a"), { signal: AbortSignal.timeout(1) });',
  "setTimeout(() => console.log(Buffer.from(process.platform), structuredClone(crypto.randomUUID())), 1).unref();",
];
/** Lines of a plugin that must each fail the type check. */
const FAILS = [
  ...["document.title;", "Deno.pid;", 'require("a");', "__dirname;", "EventSource;", "process.exit(1);"],
  'import { readFileSync } from "node:fs"; readFileSync;',
  'import fs from "fs"; fs.existsSync;',
  'import * as files from "node:fs"; files.promises.symlink;',
  'import { open } from "node:fs/promises"; open;',
  'import { execFileSync } from "node:child_process"; execFileSync;',
  'import { Worker } from "node:worker_threads"; Worker;',
  'import { createServer } from "node:http"; createServer;',
  'import { createRequire } from "node:module"; createRequire;',
  'import { test } from "node:test"; test;',
  'import { question } from "zx"; question;',
  'import { $ } from "zx"; $.sync`ls`;',
  // The types of a library, and Node's within them, have not turned into `any`.
  'import { Redis } from "ioredis"; new Redis().stream.noSuchMember;',
];

test("the types of a plugin's files are those of the sandbox", async () => {
  const project = await createProject("resource-agent", "typed", folder);
  symlinkSync(join(TEMPLATES, "../node_modules/ioredis"), join(project, "node_modules/ioredis"));
  writeFileSync(join(project, "works.ts"), WORKS.join("\n"));
  writeFileSync(join(project, "fails.ts"), FAILS.join("\n"));
  const { printed } = runScript(project, "types");
  const flagged = [...printed.matchAll(/^(\S+)\((\d+),\d+\): error/gm)].map(([, file, line]) =>
    file === "fails.ts" ? FAILS[Number(line) - 1] : `${file}:${line}`,
  );
  assert.deepEqual([...new Set(flagged)], FAILS, printed);
});

test("a project vendors Systole, and names neither a registry's package of that name nor a local path", async () => {
  const project = join(folder, "my-alert");
  const spec = manifestOf(project).devDependencies["systole"] ?? "";
  assert.match(spec, /^file:vendor\/[^/]+\.tgz$/);
  const listed = execFileSync("tar", ["-tzf", join(project, spec.slice("file:".length))], { encoding: "utf8" });
  for (const file of ["package.json", "NOTICE", "dist/sdk.mjs", "dist/sdk-testing.mjs", "dist/types/mod.d.ts"])
    assert.ok(listed.split("\n").includes(`package/${file}`), file);
  for (const file of readdirSync(project).filter((name) => name.endsWith(".json")))
    assert.doesNotMatch(readFileSync(join(project, file), "utf8"), /\.\.\/|["':]\/\w/, file);
});

test("vendoring again replaces the project's copy of Systole, and nothing else", async () => {
  const project = join(folder, "older");
  mkdirSync(join(project, "vendor"), { recursive: true });
  for (const file of ["systole-0.0.1-0123abcd.tgz", "other.tgz"]) writeFileSync(join(project, "vendor", file), "");
  const dependencies = { pg: "8", systole: "file:vendor/systole-0.0.1-0123abcd.tgz" };
  writeFileSync(join(project, "package.json"), JSON.stringify({ name: "older", dependencies }));
  const path = await vendorRelease(project);
  assert.deepEqual(manifestOf(project), { name: "older", dependencies: { pg: "8", systole: `file:${path}` } });
  assert.equal(await vendorRelease(project), path);
  assert.deepEqual(readdirSync(join(project, "vendor")).sort(), ["other.tgz", basename(path)]);
  await assert.rejects(vendorRelease(join(project, "vendor")), { code: "not-found" });
});

test("an invalid kind, an invalid name and a non-empty directory are refused, and nothing is written", async () => {
  const count = readdirSync(folder).length;
  await assert.rejects(createProject("agent", "x", folder), {
    code: "request-invalid",
    message: /choose one of resource-agent/,
  });
  for (const template of ["none", "../cluster", ""])
    await assert.rejects(createProject("alert", "x", folder, template), { code: "request-invalid" });
  for (const name of ["", "Upper", "../up", "a--b", "-a", "a b", "a".repeat(41)]) {
    await assert.rejects(createProject("transport", name, folder), {
      code: "request-invalid",
      message: /cannot be a plugin's name/,
    });
  }
  mkdirSync(join(folder, "taken"));
  writeFileSync(join(folder, "taken", "precious"), "data");
  await assert.rejects(createProject("transport", "taken", folder), {
    code: "directory-unwritable",
    message: /not empty/,
  });
  assert.deepEqual(readdirSync(join(folder, "taken")), ["precious"]);
  assert.equal(readdirSync(folder).length, count + 1);
});
