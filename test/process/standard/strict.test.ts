// A plugin that this release bundles is strict, and a bundle of 0.4.0 behaves as it did there.

import assert from "node:assert/strict";
import { createServer } from "node:net";
import { test } from "node:test";
import { releaseMissing, releaseProgram } from "../../releases.ts";
import { listen, type Sandboxed, sandboxed, scratchDirectory } from "./sandboxed.ts";

const path = scratchDirectory();
const port = await listen(createServer((socket) => socket.end(socket.remoteAddress ?? "")));

const PERMISSIONS = {
  run: ["printenv", "no-such-program"],
  read: [`${path}/**`],
  write: [`${path}/**`],
  net: ["127.0.0.1:{port}/tcp"],
};

const SOURCE = `import { exec, execFile } from "node:child_process";
import { unlink } from "node:fs/promises";
import net from "node:net";
import os from "node:os";
import { text } from "node:stream/consumers";
import { promisify } from "node:util";
const outcome = async (work) => { try { return (await work()) ?? "ok"; } catch (error) { return error.systemCode ?? error.code; } };
const connect = ({ port }, options) => outcome(() => text(net.connect({ host: "127.0.0.1", port, ...options })));
const steps = {
  option: ({ params }) => connect(params, { localPort: 1000 }),
  differences: async ({ params }) => [
    await outcome(() => unlink(params.path + "/missing")),
    await outcome(async () => (await promisify(execFile)("printenv", ["LC_ALL"], { env: {} })).stdout),
    await outcome(() => promisify(exec)("no-such-program")),
    await outcome(() => os.release()),
  ],
  unknownOption: ({ run }) => run("printenv", [], { timeout: 1 }),
  surplusOptions: ({ fs, params }) => outcome(async () => {
    for (const name of ["/a", "/b"]) await fs.remove(params.path + name, { recursive: true });
  }),
};`;

const RESULTS = {
  strict: {
    option: "unimplemented",
    differences: ["ENOENT", 1, 127, "unimplemented"],
    surplusOptions: "EINVAL",
    warnings: 0,
  },
  lax: { option: "127.0.0.1", differences: ["ok", "C\n", "ENOENT", "0.0.0"], surplusOptions: "ok", warnings: 1 },
};

async function assertBehaves(agent: Sandboxed, { warnings, ...results }: (typeof RESULTS)[keyof typeof RESULTS]) {
  for (const [step, expected] of Object.entries(results))
    assert.deepEqual(await agent.result(step, { path, port }), expected, step);
  // A repetition causes no second warning.
  assert.equal(await agent.result("option", { path, port }), results.option);
  for (const word of ["localPort", "ENOENT", "process.env", "127", "os.release", "recursive"])
    assert.equal(agent.log.filter((line) => line.includes(word)).length, warnings, word);
  assert.match(await agent.failure("unknownOption"), /ctx\.run: .*timeout/);
}

for (const options of [{}, { strict: true }, { strict: false }]) {
  test(`a plugin with ${JSON.stringify(options)} in its definition is strict`, () =>
    assertBehaves(sandboxed(PERMISSIONS, SOURCE, options), RESULTS.strict));
}

const skip = releaseMissing("ab93ead");

test("a lax bundle of 0.4.0 stays lax, with one warning for each difference", { skip }, () =>
  assertBehaves(sandboxed(PERMISSIONS, SOURCE, { bundledBy: releaseProgram("ab93ead") }), RESULTS.lax),
);

test("a strict bundle of 0.4.0 stays strict", { skip }, () =>
  assertBehaves(sandboxed(PERMISSIONS, SOURCE, { bundledBy: releaseProgram("ab93ead"), strict: true }), RESULTS.strict),
);
