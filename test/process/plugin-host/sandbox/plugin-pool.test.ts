// Tests misbehaving plugins in real processes: each harms only itself, gets an accurate outcome, and recovers.

import assert from "node:assert/strict";
import { mkdtempSync, readdirSync, readFileSync, readlinkSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import { createPluginHost } from "../../../../runtime/plugin-host/host.ts";
import type { PluginEvent, PluginHost, PluginLogLine, SandboxPolicy } from "../../../../runtime/plugin-host/types.ts";
import type { AgentOutcome } from "../../../../runtime/services/calls.ts";
import { eventually } from "../../../eventually.ts";
import { requires } from "../../../lab/requires.ts";

const LIMIT = { timeout: 600_000 };
const directory = mkdtempSync(join(tmpdir(), "systole-residents-"));
after(() => rmSync(directory, { recursive: true, force: true }));

/** An agent whose monitor misbehaves as its parameter `does` says. */
const WORST = `import { defineResourceAgent, Secret, Type } from "systole/sdk";
const kept = [];
export default defineResourceAgent({
  name: "worst", summary: "Does its worst", parameters: Type.Object({ does: Type.String({ default: "" }), secret: Secret("A secret", { default: "hush-hush" }) }),
  permissions: { run: ["sleep *", "id -u"] },
  async monitor({ log, params, run, signal, state }) {
    switch (params.does) {
      case "loop": for (;;) {}
      case "heap": for (;;) kept.push(new Array(1e5).fill(kept.length));
      case "bytes": for (;;) kept.push(new Uint8Array(1 << 24).fill(7));
      case "forget": Promise.reject(new Error("forgotten")); return "running";
      case "console": console.log("said", { a: 1 }, params.secret); return "running";
      case "deep": { let deep: unknown = []; for (let i = 0; i < 1e5; i += 1) deep = [deep]; return deep as "running"; }
      case "circle": { const circle: unknown[] = []; circle.push(circle); return circle as never; }
      case "long": return { failed: "x".repeat(1 << 21) };
      case "nothing": return undefined as never;
      case "recurse": { const f = (): number => f() + 1; f(); return "running"; }
      case "slow": {
        if ((await state.get("slow")) !== undefined) return "running";
        await state.set("slow", "once");
        log.info("sleeps");
        await run("sleep", ["600"]);
      }
      case "globals": return { failed: ["Deno", "Worker", "WebSocket", "navigator", "require", "prompt"].filter((name) => name in globalThis).join() };
      case "eval": return { failed: String(new Function("return 1")()) };
      case "who": { const { stdout } = await run("id", ["-u"]); return { failed: stdout.trim() }; }
      default: return "running";
    }
  },
  async start() {}, async stop() {},
});`;

/** A plugin that allocates memory while it loads. */
const GREEDY = `const kept = [];
for (const end = Date.now() + 60_000; Date.now() < end; ) kept.push(new Uint8Array(1 << 24).fill(7));
export default kept;`;

const OTHER = WORST.replaceAll("worst", "other");

class Harness {
  readonly events: PluginEvent[] = [];
  readonly lines: PluginLogLine[] = [];
  readonly host: PluginHost;
  #lastId = 0;

  constructor(name: string, sandbox: SandboxPolicy, plugins = ["./worst.ts", "./other.ts"]) {
    this.host = createPluginHost({
      nodeName: "n1",
      stateDirectory: join(directory, name),
      plugins,
      pluginsBase: directory,
      childEnvironment: {},
      signatures: { policy: "off", keys: [] },
      fetchBundle: async () => undefined,
      sandbox,
      log: (line) => this.lines.push(line),
      onEvent: (event) => this.events.push(event),
      onAttribute: () => undefined,
    });
  }

  monitor(does: string, timeoutMs = 120_000, type = "worst"): Promise<AgentOutcome> {
    this.#lastId += 1;
    return this.host.call("resource-agent", {
      id: this.#lastId,
      resource: { id: "r", class: "ocf", provider: "systole", type },
      verb: "monitor",
      parameters: { does },
      meta: {},
      timeoutMs,
      intervalMs: 10_000,
    });
  }

  /** Asserts that the plugin works, possibly after a restart. */
  async works(type = "worst"): Promise<void> {
    assert.deepEqual(await this.monitor("", 120_000, type), { outcome: "state", state: "running" });
  }

  /** The text of the last event about the end of a plugin's process. */
  lastEnd(): string {
    return this.events.filter(({ code }) => code === "plugin-ended").at(-1)?.text ?? "";
  }
}

/** The pids of the guests (plugin processes): the children of this process that have a heap limit. */
function guests(): number[] {
  return readdirSync("/proc")
    .filter((entry) => /^\d+$/.test(entry))
    .filter((pid) => {
      try {
        return readFileSync(`/proc/${pid}/cmdline`, "utf8").includes("--max-old-space-size") && isOwnChild(pid);
      } catch {
        return false;
      }
    })
    .map(Number);
}

function isOwnChild(pid: string): boolean {
  const stat = readFileSync(`/proc/${pid}/stat`, "utf8");
  return stat.split(") ")[1]?.split(" ")[1] === `${process.pid}`;
}

before(() => {
  writeFileSync(join(directory, "worst.ts"), WORST);
  writeFileSync(join(directory, "other.ts"), OTHER);
});

for (const [title, name, sandbox] of [
  ["in Deno", "deno", { requireSandbox: true }],
  ["in a Node child process", "node", { requireSandbox: false, deno: "none" }],
] as const) {
  describe(title, () => {
    let harness: Harness;
    before(() => {
      harness = new Harness(name, sandbox);
    });
    after(async () => {
      await harness.host.close();
      assert.deepEqual(guests(), [], "no process is left");
    });

    test(
      "an endless loop times out at its deadline and is killed after the grace period; a pending monitor is retried",
      LIMIT,
      async () => {
        await harness.works();
        const { confinement, held, used } = harness.host.status();
        assert.equal(confinement, sandbox.requireSandbox ? "sandboxed" : "not sandboxed");
        assert.match(held, sandbox.requireSandbox ? /^Deno/ : /^Node child process/);
        assert.deepEqual(used, [{ plugin: "ocf:systole:worst", state: "running" }]);
        const slow = harness.monitor("slow");
        await eventually(() => harness.lines.some(({ text }) => text === "sleeps"), "the plugin sleeps");
        assert.equal((await harness.monitor("loop", 200)).outcome, "timeout");
        assert.deepEqual(await slow, { outcome: "state", state: "running" });
        await harness.works();
        assert.match(
          harness.lastEnd(),
          /^The process of Plugin \.\/worst\.ts did not respond for \d+ ms, .*; it is started again/,
        );
      },
    );

    test("the other plugin is unaffected", LIMIT, async () => {
      await harness.works("other");
      assert.ok(!harness.events.some(({ text }) => text.includes("other.ts")));
    });

    test("unbounded heap or buffer growth gives unknown, and the plugin recovers", LIMIT, async () => {
      for (const does of ["heap", "bytes"]) {
        const outcome = await harness.monitor(does);
        assert.equal(outcome.outcome, "unknown", does);
        await harness.works();
      }
      assert.match(harness.lastEnd(), /used \d+ MiB of memory, more than its memoryLimitMiB of 128/);
    });

    test("a failure with an overlong reason is still a failure", LIMIT, async () => {
      assert.match(JSON.stringify(await harness.monitor("long")), /"state":"failed","reason":"x{100,1000}…"/);
    });

    test("invalid results are an error of the plugin, which keeps running", LIMIT, async () => {
      const guestCount = guests().length;
      for (const does of ["circle", "nothing", "deep", "recurse"]) {
        const { outcome } = await harness.monitor(does);
        assert.ok(outcome === "error" || outcome === "unknown", `${does}: ${outcome}`);
      }
      await harness.works();
      assert.equal(guests().length, guestCount);
    });

    test("an unhandled rejection and console output are logged", LIMIT, async () => {
      assert.equal((await harness.monitor("forget")).outcome, "state");
      assert.equal((await harness.monitor("console")).outcome, "state");
      await harness.works();
      const texts = harness.lines.map(({ text }) => text);
      assert.ok(texts.includes("said { a: 1 } ******"));
      assert.ok(texts.some((text) => text.includes("forgotten")));
    });

    test("APIs that reach outside are absent, and strings cannot be evaluated", LIMIT, async () => {
      assert.deepEqual(await harness.monitor("globals"), { outcome: "state", state: "failed", reason: "" });
      const outcome = await harness.monitor("eval");
      assert.ok(outcome.outcome === "error" && /Code generation from strings disallowed/.test(outcome.reason));
    });

    test("the host reports the isolation level of plugins", LIMIT, async () => {
      const [plugin] = await harness.host.describe("ocf:systole:worst");
      assert.equal(plugin?.trust, name === "deno" ? "sandboxed" : "not sandboxed");
      assert.equal(
        harness.events.some(({ code }) => code === "not-sandboxed"),
        name === "node",
      );
    });
  });
}

test("memory is monitored from the start, also while a plugin is loading", LIMIT, async () => {
  writeFileSync(join(directory, "greedy.ts"), GREEDY);
  const harness = new Harness("greedy", { requireSandbox: true }, ["./greedy.ts"]);
  try {
    const [plugin] = (await harness.host.list()).filter(({ problem }) => problem !== undefined);
    assert.match(plugin?.problem?.text ?? "", /^Plugin \.\/greedy\.ts used \d+ MiB of memory, more than/);
  } finally {
    await harness.host.close();
  }
});

test("where a sandbox is required and there is none, no plugin is started", LIMIT, async () => {
  const harness = new Harness("required", { requireSandbox: true, deno: "none" });
  harness.host.keepReady([{ kind: "resource-agent", name: "worst" }]);
  const outcome = await harness.monitor("");
  assert.ok(outcome.outcome === "error" && outcome.code === "not-installed");
  assert.match(
    outcome.reason,
    /is not started: there is no Deno for this platform, and requireSandbox is set\. Install the package/,
  );
  const { confinement, held, used } = harness.host.status();
  assert.deepEqual([confinement, held], ["refused", "there is no Deno for this platform, and requireSandbox is set"]);
  assert.deepEqual(
    used.map(({ plugin, state }) => [plugin, state]),
    [["ocf:systole:worst", "refused"]],
  );
  await harness.host.close();
});

/** The last process in a chain of single children. Under bubblewrap, that is the plugin. */
function innermost(pid: number): number {
  const [child = ""] = readFileSync(`/proc/${pid}/task/${pid}/children`, "utf8").split(" ");
  return child === "" ? pid : innermost(Number(child));
}

for (const wall of [true, false]) {
  const missing = requires("root", wall ? { "/usr/bin/bwrap": "bubblewrap" } : {});
  test(`plugins do not run as root, though what the host runs for them does (${wall ? "with" : "without"} bubblewrap)`, {
    ...LIMIT,
    skip: missing,
  }, async () => {
    const harness = new Harness(`user${wall}`, { requireSandbox: true, wall });
    try {
      await harness.works();
      for (const pid of guests()) {
        const status = readFileSync(`/proc/${innermost(pid)}/status`, "utf8");
        assert.match(status, /^Uid:\t65534\t65534\t65534\t65534$/m);
        assert.match(status, /^CapBnd:\t0+$/m);
        assert.match(status, /^NoNewPrivs:\t1$/m);
        const here = readlinkSync(`/proc/self/ns/net`);
        assert.equal(readlinkSync(`/proc/${innermost(pid)}/ns/net`) === here, !wall);
      }
      assert.deepEqual(await harness.monitor("who"), { outcome: "state", state: "failed", reason: "0" });
    } finally {
      await harness.host.close();
    }
  });
}
