// Tests that the memory limit of a plugin covers its worker threads: the host monitors the whole process. A plugin has
// no `Worker` global, so the test replaces the guest, the code that runs a plugin, by a script that speaks its
// protocol.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { createHash } from "node:crypto";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { PluginProcess } from "../../../runtime/plugin-host/sandbox/plugin-process.ts";
import { findDeno } from "../../../runtime/plugin-host/sandbox/program.ts";
import { quietContext, sandboxProgram } from "./run-probes.ts";

const deno = findDeno();
const skip = deno === undefined ? "there is no Deno for this platform (npm package deno)" : false;
const directory = mkdtempSync(join(tmpdir(), "systole-workers-"));
after(() => rmSync(directory, { recursive: true, force: true }));

const WORKERS = 24;
const EACH_MIB = 16;

/** Starts workers that each allocate memory and report it; finishes when all have. */
const TAKE = `const source = "data:text/javascript," + encodeURIComponent("globalThis.all = new Uint8Array(${EACH_MIB} << 20).fill(7); postMessage(1);");
const workers = Array.from({ length: ${WORKERS} }, () => new Worker(source, { type: "module" }));
await Promise.all(workers.map((worker) => new Promise((done) => { worker.onmessage = done; })));`;

const SUMMARY = {
  branded: true,
  kind: "resource-agent",
  api: 1,
  spec: { name: "workers", summary: "x", parameters: { type: "object", properties: {} }, memoryLimitMiB: 128 },
  functions: ["monitor", "start", "stop"],
};

const IMPOSTOR = `const texts = new TextEncoder();
const say = (message) => Deno.stdout.writeSync(texts.encode(JSON.stringify({ jsonrpc: "2.0", ...message }) + "\\n"));
say({ method: "ready", params: { magic: "systole-plugin-guest", protocol: 1, runtime: "impostor" } });
let text = "";
for await (const chunk of Deno.stdin.readable.pipeThrough(new TextDecoderStream())) {
  const lines = (text + chunk).split("\\n");
  text = lines.pop();
  for (const line of lines) {
    const { id, method } = JSON.parse(line);
    if (method === "load") say({ id, result: { digest: ${JSON.stringify(createHash("sha512").update("").digest("hex"))}, summary: ${JSON.stringify(SUMMARY)} } });
    if (method === "call") { ${TAKE}
      say({ id, result: "running" }); }
  }
}`;

test("outside the sandbox, workers allocate without limit", { skip, timeout: 600_000 }, async () => {
  const child = spawn(deno ?? "", ["run", "-A", "--quiet", "--no-config", "-"], { stdio: ["pipe", "pipe", "inherit"] });
  let text = "";
  child.stdout.on("data", (chunk: Buffer) => {
    text += chunk.toString("utf8");
  });
  child.stdin.end(`${TAKE}\nconsole.log("taken"); Deno.exit(0);`);
  await new Promise((resolve) => child.once("close", resolve));
  assert.equal(text.trim(), "taken");
});

test("memory allocated by many workers terminates their process", { skip, timeout: 600_000 }, async (t) => {
  const ends: string[] = [];
  const pluginProcess = new PluginProcess("Plugin workers", "", {
    program: (heapMiB) => sandboxProgram(deno ?? "", IMPOSTOR, heapMiB),
    directory,
    startTurn: (start) => start(),
    log: () => undefined,
    onEnded: (output) => void ends.push(output),
  });
  try {
    await pluginProcess.describe();
    const signal = AbortSignal.timeout(30_000);
    const contextOf = (attempt: AbortSignal) => quietContext({}, attempt);
    await assert.rejects(pluginProcess.call("monitor", [], 0, { signal, contextOf }), /The process of Plugin workers/);
    t.diagnostic(`process: ${ends.join(" ")}`);
    assert.match(ends.join(" "), /memory|SIGKILL|SIGTRAP|SIGABRT/);
  } finally {
    await pluginProcess.close();
  }
});
