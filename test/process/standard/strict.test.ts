// What `strict` changes, and what a plugin gets on a node of the release before.
//
// The same `steps` run in the sandbox in two plugins: `strict`, and `earlier`, which is not strict.

import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { createServer } from "node:net";
import { join } from "node:path";
import { test } from "node:test";
import { listen, sandboxed, scratchDirectory } from "./sandboxed.ts";

const path = scratchDirectory();
const port = await listen(createServer((socket) => socket.end(socket.remoteAddress ?? "")));

const PERMISSIONS = {
  run: ["printenv", "no-such-program"],
  read: [`${path}/**`],
  write: [`${path}/**`],
  net: ["127.0.0.1:{port}/tcp"],
};

const SOURCE = `import { exec, execFile } from "node:child_process";
import { chown, stat, unlink, writeFile } from "node:fs/promises";
import net from "node:net";
import os from "node:os";
import { text } from "node:stream/consumers";
import { promisify } from "node:util";
const outcome = async (work) => { try { return (await work()) ?? "ok"; } catch (error) { return error.systemCode ?? error.code; } };
const connect = ({ port }, options) => outcome(() => text(net.connect({ host: "127.0.0.1", port, ...options })));
const steps = {
  ignoredOption: ({ params }) => connect(params, { localPort: 1000 }),
  earlierBehaviour: async ({ params }) => [
    await outcome(() => unlink(params.path + "/missing")),
    await outcome(async () => (await promisify(execFile)("printenv", ["LC_ALL"], { env: {} })).stdout),
    await outcome(() => promisify(exec)("no-such-program")),
    await outcome(() => os.release()),
  ],
  unknownOption: ({ run }) => run("printenv", [], { timeout: 1 }),
  surplusOptions: ({ fs, params }) => outcome(async () => {
    for (const name of ["/a", "/b"]) await fs.remove(params.path + name, { recursive: true });
  }),
  async onOlderNode({ fs, params }) {
    const { stat: statOfNode } = fs;
    Object.assign(fs, { chown: undefined, removeExisting: undefined, stat: async (path) => ({ ...(await statOfNode(path)), details: undefined }) });
    const file = params.path + "/file";
    await writeFile(file, "");
    return [
      await outcome(async () => (await stat(file)).dev),
      await outcome(() => writeFile(file, "", { flush: true })),
      await connect(params, { localAddress: "127.0.0.7" }),
      await outcome(() => chown(file, -1, -1)),
      await outcome(() => unlink(file)),
    ];
  },
};`;

const [strict, earlier] = [sandboxed(PERMISSIONS, SOURCE, { strict: true }), sandboxed(PERMISSIONS, SOURCE)];

const both = async (step: string) => ({
  strict: await strict.result(step, { path, port }),
  earlier: await earlier.result(step, { path, port }),
});
/** The number of log lines with this word: of the strict plugin, then of the other. */
const warnings = (word: string): number[] =>
  [strict, earlier].map(({ log }) => log.filter((line) => line.includes(word)).length);

test("an unsupported option throws in a strict plugin; another goes on, and is warned once", async () => {
  for (const _ of [1, 2])
    assert.deepEqual(await both("ignoredOption"), { strict: "unimplemented", earlier: "127.0.0.1" });
  assert.deepEqual(warnings("localPort"), [0, 1]);
});

test("a plugin that is not strict keeps the results of earlier releases, with a warning for each", async () => {
  assert.deepEqual(await both("earlierBehaviour"), {
    strict: ["ENOENT", 1, 127, "unimplemented"],
    earlier: ["ok", "C\n", "ENOENT", "0.0.0"],
  });
  for (const word of ["ENOENT", "process.env", "127", "os.release"]) assert.deepEqual(warnings(word), [0, 1], word);
});

test("ctx names an unknown option, and ignores options that it does not take only with a warning", async () => {
  assert.match(await earlier.failure("unknownOption"), /ctx\.run: .*timeout/);

  assert.deepEqual(await both("surplusOptions"), { strict: "EINVAL", earlier: "ok" });
  assert.deepEqual(warnings("recursive"), [0, 1]);
});

test("on an older node, what it lacks counts as unsupported", async () => {
  assert.deepEqual(await both("onOlderNode"), {
    strict: ["unimplemented", "unimplemented", "unimplemented", "unimplemented", "ok"],
    earlier: ["ok", "ok", "127.0.0.1", "unimplemented", "ok"],
  });
});

test("every template of a plugin is strict", () => {
  const templates = join(import.meta.dirname, "../../../templates");
  const plugins = readdirSync(templates, { recursive: true, encoding: "utf8" })
    .filter((file) => file.endsWith(".ts") && !file.startsWith("cluster"))
    .map((file) => ({ file, text: readFileSync(join(templates, file), "utf8") }))
    .filter(({ text }) => text.includes("export default define"));

  assert.ok(plugins.length > 0);
  for (const { file, text } of plugins) {
    // `defineDaemon` is strict by default.
    assert.match(text, /^ {2}strict: true,$|^export default defineDaemon\(/m, file);
    assert.doesNotMatch(text, /strict: false/, file);
  }
});
