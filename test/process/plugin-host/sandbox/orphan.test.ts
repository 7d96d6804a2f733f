// Tests that no plugin outlives a killed node, even one in a busy loop.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { fileURLToPath } from "node:url";
import { processTree } from "../../../../runtime/plugin-host/sandbox/memory.ts";
import { eventually } from "../../../eventually.ts";
import { requires } from "../../../lab/requires.ts";

const directory = mkdtempSync(join(tmpdir(), "systole-orphan-"));
after(() => rmSync(directory, { recursive: true, force: true }));

const LOOPS = `import { defineResourceAgent, Type } from "systole/sdk";
export default defineResourceAgent({
  name: "loops", summary: "Loops", parameters: Type.Object({ does: Type.String() }),
  async monitor({ params }) { while (params.does === "loop") {} return "running"; },
  async start() {}, async stop() {},
});`;

/** A zombie does not count as running. */
function runs(pid: number): boolean {
  try {
    return !/\) [ZX] /.test(readFileSync(`/proc/${pid}/stat`, "latin1"));
  } catch {
    return false;
  }
}

// With bubblewrap, and without.
for (const wall of ["wall", "no wall"]) {
  const missing = wall === "wall" && requires({ "/usr/bin/bwrap": "bubblewrap" });
  test(`a host that is killed takes its plugins with it (${wall})`, { timeout: 600_000, skip: missing }, async () => {
    writeFileSync(join(directory, "loops.ts"), LOOPS);
    const program = fileURLToPath(new URL("./orphan-host.ts", import.meta.url));
    const host = spawn(process.execPath, ["--import", "tsx", program, directory, wall], {
      stdio: ["ignore", "pipe", "inherit"],
    });
    const [output] = await once(host.stdout, "data");
    assert.equal(String(output), "state\n");
    const guests = processTree(host.pid ?? 0).slice(1);
    assert.ok(guests.length > 0);
    host.kill("SIGKILL");
    await once(host, "exit");
    await eventually(() => !guests.some(runs), "the guests end");
  });
}
