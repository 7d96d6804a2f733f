// A project generated from an OCF agent type-checks, passes its own test, and works with the real agent.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { chmodSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { createFromOcf } from "../../runtime/authoring/from-ocf/create.ts";
import { systole } from "../unit/cli/fake-node.ts";

const directory = mkdtempSync(join(tmpdir(), "systole-from-ocf-"));
const root = join(directory, "ocf");
const project = join(directory, "my-lamp");
after(() => rmSync(directory, { recursive: true, force: true }));

const parameter = (name: string, required: number, content: string): string =>
  `<parameter name="${name}" required="${required}" reloadable="1"><shortdesc lang="en">The "${name}" of \\\`it\\\`</shortdesc>${content}</parameter>`;

/** An OCF agent that keeps a file, with every type of parameter. */
const SCRIPT = `#!/bin/sh
file="$OCF_RESKEY_file"
case "$1" in
meta-data) cat <<END
<?xml version="1.0"?><resource-agent name="lamp" version="1"><version>1.1</version><shortdesc lang="en">A lamp</shortdesc>
<parameters>
${parameter("file", 1, '<content type="string"/>')}
${parameter("watts", 0, '<content type="integer" default="40"/>')}
${parameter("dim", 0, '<content type="boolean" default="no"/>')}
${parameter("colour", 0, '<content type="select" default="red"><option value="red"/><option value="green"/></content>')}
${parameter("password", 0, '<content type="string"/>')}
${parameter("note", 0, '<content type="string"/>')}
${parameter("pid", 0, '<content type="string" default="/run/$OCF_RESOURCE_INSTANCE.pid"/>')}
</parameters>
<actions><action name="start" timeout="20s"/><action name="stop" timeout="20"/><action name="monitor" timeout="10s"/>
<action name="promote" timeout="5s"/><action name="demote" timeout="5s"/><action name="notify" timeout="5s"/><action name="reload-agent"/></actions></resource-agent>
END
;;
start) test "$OCF_RESOURCE_INSTANCE" = my-lamp || exit 6; [ -e "$file" ] || echo "$OCF_RESKEY_watts $OCF_RESKEY_dim $OCF_RESKEY_colour \${OCF_RESKEY_note-none}" > "$file" ;;
stop) rm -f "$file" "$file.promoted" ;;
promote) [ -e "$file" ] || exit 1; : > "$file.promoted" ;;
demote) rm -f "$file.promoted" ;;
monitor) [ -e "$file" ] || exit 7; grep -q broken "$file" && { echo "ocf-exit-reason:The lamp is broken" >&2; exit 1; }; [ -e "$file.promoted" ] && exit 8; exit 0 ;;
notify|reload-agent) ;;
*) exit 3 ;;
esac
`;

before(async () => {
  mkdirSync(join(root, "resource.d/home"), { recursive: true });
  writeFileSync(join(root, "resource.d/home/lamp"), SCRIPT);
  chmodSync(join(root, "resource.d/home/lamp"), 0o755);
  assert.equal(await createFromOcf("resource-agent", "my-lamp", directory, "ocf:home:lamp", root), project);
});

function inProject(...args: readonly string[]): string {
  const { NODE_TEST_CONTEXT: _, ...env } = process.env;
  const { status, stdout, stderr } = spawnSync(process.execPath, args, { cwd: project, env, encoding: "utf8" });
  assert.equal(status, 0, `${stdout}\n${stderr}`);
  return stdout;
}

test("parameters have the types of the metadata", () => {
  const text = readFileSync(join(project, "my-lamp.ts"), "utf8");
  for (const line of [
    "file: Type.String({ description: ",
    "watts: Type.Integer({ description: ",
    "default: 40",
    "dim: Type.Boolean({ description: ",
    'colour: Type.Enum(["red","green"], { description: ',
    "password: Type.Optional(Secret(",
    "note: Type.Optional(Type.String({ description: ",
    'reload: (ctx) => act(ctx, "reload-agent"),',
    "pid: Type.Optional(Type.String({ description: ",
  ])
    assert.ok(text.includes(line), `${line}\n${text}`);
  inProject("node_modules/typescript/bin/tsc", "--singleThreaded", "--noEmit", "-p", ".");
});

test("it passes the agent conformance rules", () => {
  assert.match(inProject("--import", "tsx", "--test", "--test-reporter=tap", "my-lamp.test.ts"), /# fail 0/);
});

test("it works with the real agent", async () => {
  const file = join(directory, "lamp");
  const run = async (verb: string, ...more: string[]): Promise<[number, string]> => {
    const { code, out, err } = await systole([
      "agent",
      "run",
      verb,
      project,
      "--state",
      join(directory, "state"),
      ...more,
    ]);
    return [code, `${out}${err}`];
  };
  const [code, said] = await run("start", "--params", `file=${file}`, "colour=green");
  assert.equal(code, 0, said);
  assert.equal(readFileSync(file, "utf8"), "40 false green none\n");
  assert.equal((await run("promote"))[0], 0);
  // 8 is the OCF exit code for "promoted".
  assert.equal((await run("monitor"))[0], 8);
  writeFileSync(file, "broken");
  assert.match((await run("monitor"))[1], /failed: The lamp is broken\n/);
  assert.equal((await run("stop"))[0], 0);
  assert.equal(existsSync(file), false);
});

test("an OCF agent that is not installed is refused, and nothing is written", async () => {
  const refuse = (kind: string, reference: string) => createFromOcf(kind, "other", directory, reference, root);
  await assert.rejects(refuse("resource-agent", "ocf:home:candle"), { code: "not-found" });
  await assert.rejects(refuse("resource-agent", "ocf:home:../home/lamp"), { code: "request-invalid" });
  await assert.rejects(refuse("fence-device", "ocf:home:lamp"), { code: "request-invalid" });
  assert.equal(existsSync(join(directory, "other")), false);
});
