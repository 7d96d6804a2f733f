// Tests `systole agent run --inspect` with a real debugger: a call succeeds after pausing at a breakpoint for longer
// than any timeout.

import assert from "node:assert/strict";
import { mkdtempSync, realpathSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { setTimeout as wait } from "node:timers/promises";
import { pathToFileURL } from "node:url";
import { parseConfig } from "../../../runtime/node/config/config.ts";
import { decodeMappings } from "../../../runtime/plugin-host/package/mappings.ts";
import { findDeno, guestProgram, NOBODY } from "../../../runtime/plugin-host/sandbox/program.ts";
import { systole } from "../../unit/cli/fake-node.ts";
import { Inspector } from "./inspector.ts";

const directory = realpathSync(mkdtempSync(join(tmpdir(), "systole-inspect-")));
after(() => rmSync(directory, { recursive: true, force: true }));
const file = join(directory, "slow.ts");
writeFileSync(
  file,
  `import { defineResourceAgent, Type } from "systole/sdk";

interface Unused { readonly gone: true }

export default defineResourceAgent({
  name: "slow", summary: "Is looked at slowly", parameters: Type.Object({}), timeouts: { monitor: "1ms" },
  async monitor({ state }) {
    const seen: string | undefined = await state.get("seen");
    return seen === undefined ? "stopped" : "running";
  },
  async start() {},
  async stop() {},
});
`,
);
/** The line of the breakpoint in slow.ts. */
const LINE = 8;

/** A process in a call gets a liveness check after 2 s, and is killed 1 s later. */
const LONGER_THAN_ANY_LIMIT_MS = 5_000;

interface Started {
  readonly ran: ReturnType<typeof systole>;
  readonly address: string;
}

/** Maps a line of the author's file to its position in the running code. */
async function runningLine(inspector: Inspector): Promise<{ url: string; lineNumber: number; columnNumber: number }> {
  const { url, sourceMapURL } = await inspector.event("Debugger.scriptParsed", (script) =>
    String(script["url"]).startsWith(pathToFileURL(directory).href),
  );
  const [, written = ""] = /^data:application\/json;base64,(.*)$/.exec(String(sourceMapURL)) ?? [];
  const { sources, sourceRoot, mappings } = JSON.parse(Buffer.from(written, "base64").toString("utf8"));
  for (const { line, column, source, sourceLine } of decodeMappings(mappings)) {
    const isMeant = sourceLine === LINE - 1 && new URL(sources[source], sourceRoot).href === pathToFileURL(file).href;
    if (isMeant) return { url: String(url), lineNumber: line, columnNumber: column };
  }
  assert.fail(`line ${LINE} of ${file} is nowhere in ${String(url)}`);
}

test("a breakpoint in the author's file holds a call for any time", async (t) => {
  const args = ["agent", "run", "monitor", file, "--state", join(directory, "state"), "--inspect"];
  const { ran, address } = await new Promise<Started>((done, fail) => {
    const running = systole(args, {
      onErr(text) {
        const [, told] = /Waiting for a debugger at (\S+)\n/.exec(text) ?? [];
        if (told !== undefined) done({ ran: running, address: told });
      },
    });
    running.then(({ err }) => fail(new Error(err)), fail);
  });
  assert.match(address, /^ws:\/\/127\.0\.0\.1:\d+\//);
  const inspector = await Inspector.attach(address);
  t.after(() => inspector.close());
  await inspector.ask("Debugger.enable");
  await inspector.ask("Runtime.enable");
  await inspector.ask("Runtime.runIfWaitingForDebugger");
  await inspector.event("Debugger.paused");
  const location = await runningLine(inspector);
  const { breakpointId } = await inspector.ask("Debugger.setBreakpointByUrl", location);
  await inspector.ask("Debugger.resume");

  const { hitBreakpoints } = await inspector.event("Debugger.paused");
  assert.deepEqual(hitBreakpoints, [breakpointId]);
  await wait(LONGER_THAN_ANY_LIMIT_MS);
  await inspector.ask("Debugger.resume");
  const { code, out, err } = await ran;
  assert.match(out, /\n {2}stopped\nmonitor: not running \(exit code 7\)\n$/, err);
  assert.equal(code, 7);
  assert.match(err, /the agent runs without bubblewrap/);
});

test("a node cannot enable the debugger", async () => {
  const { code, err } = await systole(["node", "--inspect", "node.json"]);
  assert.notEqual(code, 0);
  assert.match(err, /Unknown option "--inspect"/);
  const request = {
    cluster: "demo",
    node: "n1",
    keyFile: "key",
    stateDirectory: "state",
    nodes: [{ id: 1, name: "n1", links: [{ address: "127.0.0.1", port: 7000 }] }],
    sandbox: { requireSandbox: true, debugging: true },
  };
  assert.throws(() => parseConfig(JSON.stringify(request), "/etc/systole/node.json"), /debugging/);
  // The node's environment, from which Node.js and Deno read options, is not passed on either.
  const { command, env } = await guestProgram(findDeno(), { uid: NOBODY, gid: NOBODY, heapMiB: 128, wall: false });
  assert.doesNotMatch([...command, ...Object.keys(env)].join(" "), /inspect|NODE_OPTIONS/);
});
