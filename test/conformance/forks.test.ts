// `systole new --from systole:NAME` for each bundled plugin: the project passes its test and its type check, and its
// bundle loads in the sandbox with the definition of the original.

import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { cpSync, existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { createFork } from "../../runtime/authoring/fork/create.ts";
import { ORIGINALS } from "../../runtime/authoring/fork/originals.ts";
import { bundledNames } from "../../runtime/authoring/project/templates.ts";
import { PLUGIN_KINDS } from "../../runtime/model/plugin-kinds.ts";
import { EXIT } from "../../runtime/os/errors.ts";
import { bundledManifest } from "../../runtime/plugin-host/catalogue/bundled.ts";
import { createLoader } from "../../runtime/plugin-host/catalogue/loader.ts";
import { describeInSandbox } from "../../runtime/plugin-host/sandbox/describe.ts";
import { systole } from "../unit/cli/fake-node.ts";

const directory = mkdtempSync(join(tmpdir(), "systole-forks-"));
after(() => rmSync(directory, { recursive: true, force: true }));

const FORKS = PLUGIN_KINDS.flatMap((kind) =>
  bundledNames(kind).map((original) => ({ kind, original, name: `my-${original}-${kind}` })),
);

/** Runs a program in a project, and returns its output. The surrounding test run must not leak into it. */
function run(project: string, program: string, ...args: string[]): string {
  const { NODE_TEST_CONTEXT: _, ...env } = process.env;
  const { status, stdout, stderr } = spawnSync(program, args, { cwd: project, env, encoding: "utf8" });
  assert.equal(status, 0, `${stdout.match(/^ *not ok[\s\S]*?^ *\.\.\.$/gm)?.join("\n") ?? stdout}${stderr}`);
  return stdout;
}

/** The TypeScript files of a project. */
function sourcesOf(name: string): string[] {
  const project = join(directory, name);
  const below = (entry: string) =>
    readdirSync(join(project, entry), { recursive: true, encoding: "utf8" }).map((path) => join(entry, path));

  return readdirSync(project, { withFileTypes: true })
    .flatMap((entry) => (entry.isDirectory() && entry.name !== "node_modules" ? below(entry.name) : entry.name))
    .filter((path) => path.endsWith(".ts"))
    .sort();
}

before(async () => {
  for (const { kind, original, name } of FORKS) await createFork(kind, name, directory, `systole:${original}`);
});

for (const { kind, original, name } of FORKS) {
  test(`a node loads the fork of the ${kind} ${original}, and only the name differs`, async () => {
    const loader = createLoader({
      plugins: [`./${name}`],
      pluginsBase: directory,
      bundleFolder: join(directory, "bundles"),
      evaluate: describeInSandbox,
    });

    const { manifest } = await loader.find(kind, name);

    const asData = (value: unknown): object => JSON.parse(JSON.stringify(value));
    assert.deepEqual(asData(manifest), { ...asData(await bundledManifest({ kind, name: original })), name });
  });
}

test("every fork passes its own test", () => {
  // One process for all, because most of a test's time goes into loading the kit.
  const all = join(directory, "all.mjs");
  writeFileSync(all, FORKS.map(({ name }) => `import "./${name}/${name}.test.ts";\n`).join(""));

  const flags = ["--import", "tsx", "--import", "systole/sdk/testing/register", "--test-reporter=tap"];
  const printed = run(join(directory, "my-dummy-resource-agent"), process.execPath, ...flags, all);

  for (const { name } of FORKS) assert.match(printed, new RegExp(`^ok \\d+ - .*\\b${name}\\b`, "m"));
});

test("every fork passes its type check", async () => {
  // All projects have the same settings, and most of a check goes into the SDK's types.
  const { path } = await createFork("alert", "all", directory, "systole:webhook");
  for (const { name } of FORKS)
    for (const file of sourcesOf(name)) cpSync(join(directory, name, file), join(path, name, file));

  for (const config of ["tsconfig.json", "tsconfig.test.json"])
    run(path, process.execPath, "node_modules/.bin/tsc", "--singleThreaded", "-p", config);
});

test("a fork has the modules that it imports and no others, and keeps the names of programs", () => {
  const name = "my-ipmi-fence-device";
  const modules = ["account", "faults", "packet", "session", "suites"].map((module) => `ipmi/${module}.ts`);
  const outsideShared = sourcesOf(name).filter((path) => !path.startsWith("shared/"));
  assert.deepEqual(outsideShared, [...modules, `${name}.test.ts`, `${name}.ts`]);
  assert.ok(!sourcesOf(name).includes("shared/proxmox-api.ts"));

  const original = readFileSync(new URL("../../plugins/agents/nginx.ts", import.meta.url), "utf8");
  const forked = readFileSync(join(directory, "my-nginx-resource-agent/my-nginx-resource-agent.ts"), "utf8");
  assert.equal(forked.replace('name: "my-nginx-resource-agent"', 'name: "nginx"'), original);
});

test("each entry of the table of originals names a bundled plugin", () => {
  for (const kind of PLUGIN_KINDS)
    for (const original of Object.keys(ORIGINALS[kind])) assert.ok(bundledNames(kind).includes(original), original);
});

test("the copy of Systole in a project can fork too, and reports the limits of the fork", () => {
  const vendor = join(directory, "my-dummy-resource-agent/vendor");
  execFileSync("tar", ["-xzf", ...readdirSync(vendor)], { cwd: vendor });

  const args = ["new", "resource-agent", "my-unit", "--from", "ocf:systole:systemd-unit", "--json"];
  const { path, notes } = JSON.parse(run(vendor, process.execPath, "package/dist/systole.mjs", ...args));

  assert.equal(notes.length, 2, "the missing fake, and the difference from the original");
  const readme = readFileSync(join(path, "README.md"), "utf8");
  for (const text of [...notes, "systole:systemd-unit", "Apache"]) assert.ok(readme.includes(text), text);
  assert.match(readFileSync(join(path, "NOTICE"), "utf8"), /^Copyright /m);
});

test("a wrong original, kind or name is refused with the remedy, and nothing is written", async () => {
  const refusals = [
    ["resource-agent", "refused", "ngnix", "not-found", /"nginx"/],
    ["alert", "refused", "../agents/nginx", "not-found", /alertmanager, syslog, webhook/],
    ["resource-agent", "refused", "ipmi", "request-invalid", /new fence-device refused --from systole:ipmi/],
    ["cluster", "refused", "nothing", "request-invalid", /--from/],
    ["resource-agent", "haproxy", "nginx", "request-invalid", /my-haproxy/],
    ["fence-device", "watchdog", "dummy", "request-invalid", /my-watchdog/],
    ["resource-agent", "Refused", "nginx", "request-invalid", /"Refused"/],
  ] as const;

  for (const [kind, name, original, code, message] of refusals) {
    await assert.rejects(createFork(kind, name, directory, `systole:${original}`), { code, message });
    assert.ok(!existsSync(join(directory, name)));
  }
});

test("--from with --template is a usage error", async () => {
  const flags = ["--directory", directory, "--from", "systole:nginx", "--template", "command"];
  assert.equal((await systole(["new", "resource-agent", "refused", ...flags])).code, EXIT.usage);
});
