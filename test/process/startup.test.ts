// What keeps the start of commands quick, and that the code cache is never needed. See docs/internals/optimisations.md.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import {
  copyFileSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  truncateSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { after, test } from "node:test";
import { pathToFileURL } from "node:url";
import { openPack, writePack } from "../../runtime/launcher/pack.ts";
import { PackedProgram } from "../../runtime/launcher/packed-program.ts";
import { startSampleNode } from "../../runtime/launcher/sample-node.ts";

const ROOT = join(import.meta.dirname, "../..");
/** A copy of the build. Its code caches are made for the Node.js that runs the tests, and a test may damage them. */
const DIST = mkdtempSync(join(tmpdir(), "systole-startup-"));
const SOCKET = join(DIST, "node.sock");
const sampleNode = await startSampleNode(SOCKET);
// It must not keep the process alive if the preparations fail.
sampleNode.unref();
after(() => {
  sampleNode.close();
  rmSync(DIST, { recursive: true });
});
for (const file of readdirSync(join(ROOT, "dist")))
  if (/^(systole|pacemaker-tools)\.(mjs|pack)$|^version$/.test(file))
    copyFileSync(join(ROOT, "dist", file), join(DIST, file));

const SEEN = join(DIST, "seen.json");
/**
 * A preloaded script that writes to SEEN how much code the program has compiled, and which built-in modules it loaded.
 */
const SPY = join(DIST, "spy.cjs");
writeFileSync(
  SPY,
  `const vm = require("node:vm");
const seen = { bytes: 0, chunks: 0, cached: 0 };
vm.Script = class extends vm.Script {
  constructor(source, options) {
    super(source, options);
    seen.bytes += source.length;
    seen.chunks += 1;
    if (this.cachedDataRejected === false) seen.cached += 1;
  }
};
process.on("exit", () => require("node:fs").writeFileSync(${JSON.stringify(SEEN)}, JSON.stringify({ ...seen, builtins: process.moduleLoadList })));`,
);

interface Start {
  readonly code: number | null;
  readonly bytes: number;
  readonly chunks: number;
  /** Chunks whose cached code V8 has accepted. */
  readonly cached: number;
  readonly builtins: readonly string[];
}

async function node(socket: string, ...words: readonly string[]): Promise<{ code: number | null; errors: string }> {
  const child = spawn(process.execPath, words, {
    cwd: ROOT,
    env: { SYSTOLE_SOCKET: socket },
    stdio: ["ignore", "ignore", "pipe"],
    timeout: 120_000,
  });
  const [errors, [code]] = await Promise.all([text(child.stderr), once(child, "close")]);
  return { code, errors };
}

/**
 * Runs a program under SPY. Pacemaker's tools get no node, because the sample node cannot answer them: they exit with
 * 102.
 */
async function start(program: string, ...words: readonly string[]): Promise<Start> {
  const socket = program === "systole" ? SOCKET : join(DIST, "none");
  rmSync(SEEN, { force: true });
  const { code } = await node(socket, "--require", SPY, join(DIST, `${program}.mjs`), ...words);
  return { ...JSON.parse(readFileSync(SEEN, "utf8")), code };
}

const made = await node(SOCKET, "--import", "tsx", "runtime/launcher/make-caches.ts", DIST);
assert.equal(made.code, 0, made.errors);

/**
 * Each limit is about a fifth above what is loaded today. Before you raise one, look for an import that can wait until
 * it is needed.
 */
const BUDGETS = [
  { program: "systole", words: ["--version"], code: 0, kilobytes: 130 },
  { program: "systole", words: ["status"], code: 0, kilobytes: 650 },
  { program: "systole", words: ["completion", "bash", "--", "systole res"], code: 0, kilobytes: 140 },
  { program: "systole", words: ["completion", "bash", "--", "systole resource stop "], code: 0, kilobytes: 580 },
  { program: "pacemaker-tools", words: ["crm_mon", "-1"], code: 102, kilobytes: 1_400 },
] as const;

for (const { program, words, code, kilobytes } of BUDGETS)
  test(`${program} ${words.join(" ")} loads at most ${kilobytes} kB, all from the code cache`, async () => {
    const seen = await start(program, ...words);
    assert.equal(seen.code, code);
    assert.ok(seen.bytes > 0 && seen.bytes <= kilobytes * 1_000, `${seen.bytes} bytes`);
    assert.equal(seen.cached, seen.chunks);
    assert.ok(seen.builtins.includes("NativeModule vm"));
    assert.deepEqual(
      seen.builtins.filter((name) => /^NativeModule (child_process|crypto|zlib|http)$/.test(name)),
      [],
    );
  });

test("chunks hold their imports in variables, instead of looking them up at each use", () => {
  const pack = openPack(join(DIST, "systole.pack"));
  assert.deepEqual(
    pack.names().filter((name) => pack.read(name)?.includes("import_chunk_")),
    [],
  );
});

test("no line break divides a code in the pack", () => {
  assert.doesNotMatch(readFileSync(join(DIST, "systole.pack"), "latin1"), /"[a-z0-9-]+\\\n[a-z0-9-]+"/);
});

test("a command works without its code cache, and ignores one that is of another build or cut short", async () => {
  const { cachePath } = new PackedProgram(pathToFileURL(`${DIST}/`).href, "systole");
  const outcome = async () => {
    const { code, cached } = await start("systole", "--version");
    return { code, cached };
  };
  const cache = openPack(cachePath);
  const parts = new Map(cache.names().map((name) => [name, cache.read(name) ?? Buffer.alloc(0)]));
  writePack(cachePath, "another build", parts);
  assert.deepEqual(await outcome(), { code: 0, cached: 0 });
  writePack(cachePath, cache.id, parts);
  truncateSync(cachePath, statSync(cachePath).size - 1);
  assert.deepEqual(await outcome(), { code: 0, cached: 0 });
  rmSync(cachePath);
  assert.deepEqual(await outcome(), { code: 0, cached: 0 });
});
