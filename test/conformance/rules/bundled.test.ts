// Plugins that use the standard APIs, through the real bundler: the rules judge them as they judge `ctx.run` and `ctx.fetch`.

import { test } from "node:test";
import {
  conformFenceDevice,
  conformResourceAgent,
  createFakeWorld,
  type ScriptedFetch,
  type ScriptedRun,
} from "systole/sdk/testing";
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
