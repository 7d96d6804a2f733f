// Tests the conformance kits with plugins that use zx, `fetch` and Node's modules, and go through the real bundler. The
// rules must judge them as they judge `ctx.run` and `ctx.fetch`. The parameter `mistake` switches on a bug in the
// plugins of bundled/.

import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { test } from "node:test";
import {
  conformFenceDevice,
  conformResourceAgent,
  createFakeWorld,
  type ScriptedFetch,
  type ScriptedRun,
} from "systole/sdk/testing";
import { ROOT } from "../../docs/pages.ts";
import device from "./bundled/node-device.ts";
import agent from "./bundled/zx-agent.ts";
import { expectReport } from "./styles.ts";

function machine() {
  const running = new Set<string>();
  const ctl: ScriptedRun = ([verb, name = ""]) => {
    if (verb === "list") return { stdout: [...running].map((each) => `${each}\n`).join("") };
    if (verb === "quit" && !running.has(name)) return { code: 2, stderr: "Connection refused" };
    running[verb === "start" ? "add" : "delete"](name);
    return {};
  };
  const grep: ScriptedRun = ([option, name = ""], { input = "" }) => ({
    code: input.split("\n").some((line) => (option === "-Fx" ? line === name : line.includes(name))) ? 0 : 1,
  });
  return createFakeWorld({ commands: { ctl, grep } });
}

for (const [mistake, expected] of Object.entries({
  none: {},
  substring: { broken: "matches-whole-names" },
  "no timeout": { broken: "stops-a-hung-service" },
  "any code": { broken: "unseen-is-not-stopped" },
})) {
  test(`an agent in zx, mistake: ${mistake}`, async () =>
    expectReport(
      await conformResourceAgent(agent, { parameters: { name: "web", mistake }, world: machine }),
      expected,
    ));
}

function hypervisor() {
  const vm = (): ScriptedFetch => {
    let state = "running";
    return ({ method, body }) => {
      if (method === "POST") state = body === "On" ? "running" : "stopped";
      return { text: state };
    };
  };
  return createFakeWorld({ urls: { "http://device/victim": vm(), "http://device/bystander": vm() } });
}

for (const [mistake, expected] of Object.entries({
  none: {},
  404: { broken: "error-is-not-off" },
  paused: { broken: "paused-is-not-off" },
  graceful: { broken: "cuts-the-power" },
  "no status": { broken: "tells-refusals" },
})) {
  test(`a driver with fetch and node:http, mistake: ${mistake}`, async () =>
    expectReport(await conformFenceDevice(device, { parameters: { mistake }, world: hypervisor }), expected));
}

const OPTIONAL_READ = `import { readFile } from "node:fs/promises";
export const settings = () => readFile("/etc/optional.conf", "utf8").catch(() => "");`;

for (const [reader, from, expected] of [
  ["a library", "library", {}],
  ["the plugin itself", "./settings.js", { broken: "declares-what-it-uses" }],
] as const) {
  test(`a read without permission that ${reader} tolerates`, async (t) => {
    const folder = mkdtempSync(join(tmpdir(), "systole-rules-"));
    t.after(() => rmSync(folder, { recursive: true, force: true }));
    const files = {
      "package.json": '{ "name": "marker", "type": "module" }',
      "node_modules/library/package.json": '{ "name": "library", "type": "module", "main": "index.js" }',
      "node_modules/library/index.js": OPTIONAL_READ,
      "settings.js": OPTIONAL_READ,
      "marker.js": `import { defineResourceAgent, Type } from "systole/sdk";
        import { settings } from "${from}";
        export default defineResourceAgent({
          name: "marker", summary: "A file", parameters: Type.Object({}), permissions: { read: ["/run/a"], write: ["/run/a"] },
          monitor: async ({ fs }) => ((await fs.readText("/run/a")) === undefined ? "stopped" : "running"),
          start: async ({ fs }) => await fs.writeText("/run/a", await settings()),
          stop: ({ fs }) => fs.remove("/run/a"),
        });`,
    };
    for (const [path, text] of Object.entries(files)) {
      mkdirSync(dirname(join(folder, path)), { recursive: true });
      writeFileSync(join(folder, path), text);
    }
    symlinkSync(ROOT, join(folder, "node_modules/systole"));
    expectReport(await conformResourceAgent((await import(join(folder, "marker.js"))).default), expected);
  });
}
