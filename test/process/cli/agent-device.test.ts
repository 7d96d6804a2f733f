// Tests `systole agent run` with fence devices, whose power is a file.

import assert from "node:assert/strict";
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { systole } from "../../unit/cli/fake-node.ts";

const root = mkdtempSync(join(tmpdir(), "systole-cli-device-"));
after(() => rmSync(root, { recursive: true, force: true }));

/** A fence device that reads "off" once, and "on" from then on. */
const FLICKERING = join(root, "flickering.ts");
writeFileSync(
  FLICKERING,
  `import { defineFenceDevice, Secret, Type } from "systole/sdk";
let readings = 0;
export default defineFenceDevice({
  name: "flickering", summary: "Flickers", parameters: Type.Object({ word: Secret("password") }), settleTime: "10ms",
  power: async () => ((readings += 1) === 1 ? "off" : "on"),
  async setPower() {},
  list: async ({ params }) => [{ target: "1", name: "web" }, { target: "2", name: params.word }],
});`,
);

async function run(plugin: string, words: readonly string[], options: Parameters<typeof systole>[1] = {}) {
  const [verb = "", ...rest] = words;
  return await systole(["agent", "run", verb, plugin, "--state", join(root, "state"), ...rest], options);
}

/** The bundled device `dummy` with a new directory. In the mode "lie", it claims to switch but does not. */
function dummy(mode = "ok") {
  const directory = mkdtempSync(join(root, "power-"));
  return {
    /** The content of each file: the real power of the machines that were switched. */
    switched: () =>
      readdirSync(directory).map((file) => `${file} ${readFileSync(join(directory, file), "utf8").trim()}`),
    run: (line: string, options?: Parameters<typeof systole>[1]) =>
      run("dummy", [...line.split(" "), "--params", `directory=${directory}`, `mode=${mode}`], options),
  };
}

test("a machine is switched off and on, and each switch is read back", async () => {
  const device = dummy();
  const off = await device.run("off --target web", { answer: "web" });
  assert.equal(off.code, 0, off.out);
  assert.match(off.out, /\nsetPower\n.* fs\.writeText\(.*\n {2}done\npower\n.* fs\.readText\(/);
  assert.deepEqual(device.switched(), ["web.power off"]);

  // Exit code 2 means that the power is off.
  assert.equal((await device.run("power --target web")).code, 2);

  const on = JSON.parse((await device.run("on --target web --json")).out);
  assert.deepEqual([on.exitCode, on.calls.at(-1).outcome], [0, { outcome: "power", power: "on" }]);
  assert.deepEqual(device.switched(), ["web.power on"]);
});

test("nothing is switched off without a confirmation or a target", async () => {
  const device = dummy();
  const codeOf = async (...args: Parameters<typeof device.run>) => {
    const { out, err } = await device.run(...args);
    return /"code":"([\w-]+)"/.exec(`${out}${err}`)?.[1];
  };
  assert.equal(await codeOf("off --target web --json"), "usage");
  assert.equal(await codeOf("off --target web --json", { answer: "yes" }), "not-confirmed");
  assert.equal(await codeOf("off --yes --json"), "request-invalid");
  assert.deepEqual(device.switched(), []);
});

test("an off that the device only claims, or that does not last, is a failure", async () => {
  const claimed = await dummy("lie").run("off --target web --yes --timeout 1s --json");
  const brief = await run(FLICKERING, ["off", "--target", "1", "--yes", "--json", "--params", "word=geheim"]);
  for (const { code, out } of [claimed, brief]) assert.deepEqual([code, JSON.parse(out).exitCode], [1, 1], out);
  assert.equal(JSON.parse(brief.out).calls.at(-1).outcome.power, "on");
});

test("list shows the targets without secrets, and a function that the device lacks is no success", async () => {
  const listed = await run(FLICKERING, ["list", "--params", "word=geheim"]);
  assert.match(listed.out, /\nlist\n {2}1 \(web\)\n {2}2 \(\*+\)\n/);
  assert.equal((await run(FLICKERING, ["check", "--params", "word=geheim"])).code, 3);
  assert.equal((await dummy().run("check")).code, 0);
});

test("a verb of the other kind of plugin is refused", async () => {
  const { out, err } = await run(FLICKERING, ["start", "--json"]);
  assert.match(`${out}${err}`, /"code":"plugin-kind"/);
});
