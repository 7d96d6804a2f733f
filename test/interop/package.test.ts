// Installs the output of `npm pack` in an empty directory, as a new user would. Tests the demo, the SDK from JavaScript
// and TypeScript, and a new plugin project.

import assert from "node:assert/strict";
import { execFile, execFileSync } from "node:child_process";
import { cpSync, existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { after, before, test } from "node:test";
import { nodeRelease } from "../../runtime/packaging/node-release.ts";

const ROOT = join(import.meta.dirname, "../..");
const directory = mkdtempSync(join(tmpdir(), "systole-package-"));
/** The project in which the package is installed. */
const here = join(directory, "here");
/** `npx` would add the start of npm to each call. */
const SYSTOLE = join(here, "node_modules/.bin/systole");
const TSC = join(here, "node_modules/.bin/tsc");
const QUIET = ["--prefer-offline", "--no-audit", "--no-fund"];
/**
 * `npm test` sets many variables that a separate installation must not see. A private registry needs its certificates.
 */
const env = Object.fromEntries(
  Object.entries(process.env).filter(([name]) => !/^(npm_|NODE_(?!EXTRA_CA_CERTS)|INIT_CWD)/.test(name)),
);

interface Ran {
  readonly code: number;
  readonly out: string;
}

function run(cwd: string, program: string, ...args: readonly string[]): Promise<Ran> {
  return new Promise((resolve) => {
    // GOGC: tsc and esbuild otherwise spend much of their time collecting garbage.
    const options = { cwd, env: { ...env, GOGC: "400" }, timeout: 600_000, maxBuffer: 64 * 1024 * 1024 };
    execFile(program, args, options, (error, out, err) =>
      resolve({ code: error === null ? 0 : 1, out: `${out}${err}` }),
    );
  });
}

async function mustRun(cwd: string, program: string, ...args: readonly string[]): Promise<string> {
  const { code, out } = await run(cwd, program, ...args);
  assert.equal(code, 0, `${program} ${args.join(" ")}: ${out}`);
  return out;
}

let skip: string | false = false;
try {
  execFileSync("npm", ["view", "typebox", "version", ...QUIET], { env, stdio: "ignore", timeout: 60_000 });
} catch {
  skip = "there is no package registry that could be asked";
}

before(async () => {
  if (skip !== false) return;
  await mustRun(ROOT, "npm", "pack", "--pack-destination", directory);
  const [tarball] = readdirSync(directory).filter((name) => name.endsWith(".tgz"));
  assert.ok(tarball);
  mkdirSync(here);
  writeFileSync(join(here, "package.json"), '{ "name": "here", "type": "module" }\n');
  await mustRun(here, "npm", "install", `../${tarball}`, "typescript@5.9.3", "@types/node@20", ...QUIET);
});
after(() => rmSync(directory, { recursive: true, force: true }));

test("the package contains the runtime and all licences, but no tests, and no sources of runtime or SDK", {
  skip,
}, () => {
  const files = readdirSync(join(here, "node_modules/systole"), { recursive: true, encoding: "utf8" });
  const odd = files.filter((file) => /^(test|runtime|sdk)\b|\.map$/.test(file));
  assert.deepEqual(odd, []);
  // The sources of the plugins are for `systole new --from`.
  const otherFiles = files.filter((file) => !file.startsWith("plugins/"));
  assert.ok(otherFiles.length < 1_500, `${otherFiles.length} files`);
  for (const file of ["NOTICE", "LICENSE", "dist/third-party-licences.txt"])
    assert.deepEqual(readFileSync(join(here, "node_modules/systole", file)), readFileSync(join(ROOT, file)));
});

test("the demo fails over", { skip }, async () => {
  const out = await mustRun(here, SYSTOLE, "demo", "--once", "--json");
  assert.match(out.trim().split("\n").at(-1) ?? "", /^\{"ok":true/);
});

test("the SDK works from JavaScript, and from TypeScript with its types", { skip }, async () => {
  const text = `import { defineResourceAgent, Type } from "systole/sdk";
import { createFakeWorld, testResourceAgent } from "systole/sdk/testing";
const agent = defineResourceAgent({
  name: "lamp", summary: "A lamp", parameters: Type.Object({ watts: Type.Integer({ default: 5 }) }),
  async monitor({ params }) { return params.watts > 0 ? "running" : "stopped"; },
  async start() {}, async stop() {},
});
console.log(typeof testResourceAgent, await agent.spec.monitor(createFakeWorld().context({ watts: 7 })));
`;
  writeFileSync(join(here, "lamp.mjs"), text);
  assert.match(await mustRun(here, "node", "lamp.mjs"), /^function running/);
  writeFileSync(join(here, "lamp.ts"), text);
  const strict = ["--noEmit", "--strict", "--skipLibCheck", "--target", "es2022", "--types", "node"];
  await mustRun(here, TSC, ...strict, "--module", "esnext", "--moduleResolution", "bundler", "lamp.ts");
  writeFileSync(join(here, "wrong.ts"), text.replace("params.watts", "params.wats"));
  const wrong = await run(here, TSC, ...strict, "--module", "nodenext", "lamp.ts", "wrong.ts");
  assert.match(wrong.out, /^wrong\.ts.*'wats'.*\n$/, "the misspelling is the only error");
});

test("a new plugin project is created in the working directory, and its test passes without a registry", {
  skip,
}, async () => {
  mkdirSync(join(here, "work"));
  await mustRun(join(here, "work"), "npx", "systole", "new", "resource-agent", "lamp-post");
  const project = join(here, "work/lamp-post");
  assert.ok(existsSync(join(project, "lamp-post.ts")));
  assert.match(await mustRun(project, "npm", "test", "--offline"), /pass [1-9]/);
});

test("a project is created from the source of a bundled plugin, and its test passes", { skip }, async () => {
  await mustRun(here, SYSTOLE, "new", "resource-agent", "my-nginx", "--from", "systole:nginx");
  assert.match(await mustRun(join(here, "my-nginx"), "npm", "test", "--offline"), /pass [1-9]/);
});

test("a project with a cluster scenario conforms, installs elsewhere, and takes a new copy of Systole", {
  skip,
}, async () => {
  const page = readFileSync(join(ROOT, "docs/plugins/test-in-a-cluster.md"), "utf8");
  const [, story = ""] = /<!-- file: my-agent\/story\.test\.ts -->\n```ts\n(.*?)\n```/s.exec(page) ?? [];
  await mustRun(here, SYSTOLE, "new", "resource-agent", "my-agent");
  const project = join(here, "my-agent");
  writeFileSync(join(project, "story.test.ts"), `${story}\n`);
  assert.match(
    await mustRun(project, "npx", "systole", "conform", "my-agent.ts"),
    /my-agent: \d+ passed, 0 failed, \d+ not checked\./,
  );

  await mustRun(project, "npm", "install", ...QUIET);
  assert.doesNotMatch(readFileSync(join(project, "package-lock.json"), "utf8"), /"link": true|"\.\.\//);
  const copy = join(directory, "copy");
  cpSync(project, copy, { recursive: true, filter: (path) => path !== join(project, "node_modules") });
  await mustRun(copy, "npm", "ci", ...QUIET);
  await mustRun(copy, "npm", "run", "types");
  assert.match(await mustRun(copy, "npm", "test"), /the shop fails over.*pass [1-9]/s);

  writeFileSync(join(here, "node_modules/systole/docs/upgraded.md"), "");
  await mustRun(here, SYSTOLE, "vendor", copy);
  await mustRun(copy, "npm", "install", ...QUIET);
  assert.ok(existsSync(join(copy, "node_modules/systole/docs/upgraded.md")));
});

/** The arguments of npm in the manual's command, for this repository. */
function gitInstallation(): string[] {
  const page = readFileSync(join(ROOT, "docs/start/install.md"), "utf8");
  const [, command] = /^npm (install .*git\+)URL$/m.exec(page) ?? [];
  assert.ok(command);
  return [...command.split(" ").slice(0, -1), `git+file://${ROOT}`];
}

for (const version of ["10.9.11", "11.21.3", "12.2.3"])
  test(`with npm ${version}, a global installation from a git URL has the same files, and carries its commit`, {
    skip,
  }, async () => {
    const tools = join(directory, `npm-${version}`);
    await mustRun(directory, "npm", "install", "--prefix", tools, `npm@${version}`, ...QUIET);
    // npm 12 does not run on Node.js 20.
    const path = [join(tools, "node_modules/.bin"), dirname((await nodeRelease()).program), env["PATH"]].join(":");
    const npm = (...args: string[]) => mustRun(directory, "env", `PATH=${path}`, "npm", ...args);
    assert.equal((await npm("--version")).split("\n")[0], version);
    const prefix = join(tools, "global");
    const commit = (await mustRun(ROOT, "git", "rev-parse", "HEAD")).slice(0, 7);

    await npm(...gitInstallation(), "--prefix", prefix, ...QUIET);

    const packed = readdirSync(join(here, "node_modules/systole")).sort();
    assert.deepEqual(readdirSync(join(prefix, "lib/node_modules/systole")).sort(), packed);
    assert.equal((await mustRun(directory, join(prefix, "bin/systole"), "--version")).trim().split("+")[1], commit);
    // This needs esbuild and Deno, which are not bundled, and whose installation scripts npm 12 does not run.
    await mustRun(directory, join(prefix, "bin/systole"), "plugin", "describe", join(here, "work/lamp-post"));
  });
