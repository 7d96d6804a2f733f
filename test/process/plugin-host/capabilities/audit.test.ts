// Tests the audit log of capability use, and the minimal manifest that is derived from it.

import assert from "node:assert/strict";
import { existsSync, mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import {
  openAudit,
  type PluginUse,
  proposePermissions,
  withPlaceholders,
} from "../../../../runtime/plugin-host/capabilities/audit.ts";
import { permissionProblem } from "../../../../runtime/plugin-host/capabilities/grants.ts";
import { createPluginHost } from "../../../../runtime/plugin-host/host.ts";
import { eventually } from "../../../eventually.ts";

const directory = mkdtempSync(join(tmpdir(), "systole-audit-"));
after(() => rmSync(directory, { recursive: true, force: true }));

test("parameters become placeholders where they match as a whole, the longest first", () => {
  const values = { address: "192.0.2.1", prefix: 24, device: "eth0", url: "http://192.0.2.1:80/x", list: ["a1", "b1"] };
  assert.equal(
    withPlaceholders("ip addr add 192.0.2.1/24 dev eth0", values),
    "ip addr add {address}/{prefix} dev {device}",
  );
  assert.equal(withPlaceholders("http://192.0.2.1:80/x", values), "{url}");
  assert.equal(withPlaceholders("192.0.2.1:623/udp", values), "{address}:623/udp");
  assert.equal(
    withPlaceholders("192.0.2.10:623/udp", values),
    "192.0.2.10:623/udp",
    "a part of a word is another word",
  );
  assert.equal(withPlaceholders("see b1", values), "see {list}");
  assert.equal(withPlaceholders("rm *", values), "rm ?", "a star that was asked for is none that grants");
});

test("a host logs each use, and the proposed manifest allows it", { timeout: 600_000 }, async () => {
  const file = join(directory, "audit.jsonl");
  const audit = openAudit(file, assert.fail);
  const host = createPluginHost({
    nodeName: "n1",
    stateDirectory: join(directory, "state"),
    plugins: [],
    pluginsBase: directory,
    childEnvironment: {},
    sandbox: { requireSandbox: true },
    audit,
    log: () => undefined,
    onEvent: () => undefined,
    onAttribute: () => undefined,
  });
  for (const target of ["v1", "v2"]) {
    const parameters = { directory };
    const device = { id: "f", type: "systole:dummy", parameters };
    await host.call("fence-device", { id: 1, device, verb: "setPower", want: "off", target, timeoutMs: 60_000 });
  }
  await host.close();
  const call = { time: "", node: "n1", user: "ann@n1", uid: 1_000, call: "status", object: "", outcome: "done" };
  audit.write(call);
  await audit.close();
  const text = readFileSync(file, "utf8");
  const [first] = text.split("\n").map((line): unknown => (line === "" ? undefined : JSON.parse(line)));
  assert.ok(typeof first === "object" && first !== null && "time" in first);
  assert.deepEqual(
    { ...first, time: "" },
    {
      time: "",
      node: "n1",
      plugin: "fence/dummy",
      resource: "f",
      permission: "write",
      asked: `${directory}/v1.power`,
      line: "{directory}/v1.power",
      allowed: true,
    },
  );
  const { proposals, unreadable } = proposePermissions(
    `${text}\nno line\n{"plugin":"x","permission":"fly","line":"y"}\n`,
  );
  assert.equal(unreadable, 2);
  assert.deepEqual(proposals, [
    { plugin: "fence/dummy", permissions: { write: ["{directory}/v1.power", "{directory}/v2.power"] } },
  ]);
  assert.equal(permissionProblem(proposals[0]?.permissions, new Set(["directory"])), undefined);
});

const use: PluginUse = {
  time: "",
  node: "n",
  plugin: "p",
  resource: "r",
  asked: "a",
  line: "a",
  permission: "run",
  allowed: true,
};

test("a renamed file is reopened under its name, and no line is lost", async () => {
  const [file, rotated] = [join(directory, "rotated.jsonl"), join(directory, "rotated.jsonl.1")];
  const audit = openAudit(file, assert.fail);
  audit.write({ ...use, resource: "before" });
  await eventually(() => existsSync(file), "the audit file is written");
  renameSync(file, rotated);
  audit.write({ ...use, resource: "between" });
  audit.reopen();
  audit.write({ ...use, resource: "after" });
  await audit.close();
  const resources = (path: string): unknown =>
    readFileSync(path, "utf8")
      .trim()
      .split("\n")
      .map((line) => JSON.parse(line).resource);
  assert.deepEqual([resources(rotated), resources(file)], [["before", "between"], ["after"]]);
});

test("a file that could not be written is written again after reopening", async () => {
  const logged: string[] = [];
  const file = join(directory, "later/audit.jsonl");
  const audit = openAudit(file, (text) => logged.push(text));
  await eventually(() => logged.length > 0, "the problem is reported");
  mkdirSync(join(directory, "later"));
  audit.reopen();
  audit.write(use);
  await audit.close();
  assert.deepEqual(JSON.parse(readFileSync(file, "utf8")), use);
});

test("an unwritable file is reported once, and blocks nothing", async () => {
  const logged: string[] = [];
  const audit = openAudit(join(directory, "no/such/folder"), (text) => logged.push(text));
  audit.write(use);
  await new Promise((resolve) => setImmediate(resolve));
  await eventually(() => logged.length > 0, "the problem is reported");
  audit.write(use);
  await audit.close();
  assert.equal(logged.length, 1);
  assert.match(logged[0] ?? "", /cannot be written to .*ENOENT/);
});
