// Tests the commands of stonith_admin that need no node. test/process/fencing-tools.test.ts has the others.

import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { callTool } from "./call-tool.ts";

const call = (line: string, env = {}) => callTool("stonith_admin", line.split(" "), { env });

test("nothing succeeds without a node, and a doubtful command line is refused", async () => {
  for (const line of ["-F n1", "-B n1", "-U n1", "-C n1", "-H * -V", "-h n1", "-L"])
    assert.equal((await call(line)).code, 102, line);
  for (const line of ["-F n1 -B n2", "-F n1 -c", "-F n1 -y -1", "-F n1 -t soon", "-R x -a y", "-K", "-r n1 -i 10 -v a"])
    assert.equal((await call(line)).code, 64, line);
});

test("levels are registered by name, pattern and attribute", async (t) => {
  const directory = mkdtempSync(join(tmpdir(), "systole-levels-"));
  t.after(() => rmSync(directory, { recursive: true }));
  const env = { CIB_file: join(directory, "cib.xml") };
  writeFileSync(
    env.CIB_file,
    `<cib validate-with="pacemaker-3.9" epoch="1" num_updates="0" admin_epoch="0"><configuration><crm_config/><nodes><node id="1" uname="n1"/></nodes>
    <resources><primitive id="bmc" class="stonith" type="systole:dummy"/></resources><constraints/></configuration><status/></cib>`,
  );
  const levels = () => readFileSync(env.CIB_file, "utf8").match(/target[-a-z]*="[^"]*"/g);
  for (const target of ["n1", "@^n", "rack=2"]) assert.equal((await call(`-r ${target} -i 1 -v bmc`, env)).code, 0);
  assert.deepEqual(levels(), ['target="n1"', 'target-pattern="^n"', 'target-attribute="rack"', 'target-value="2"']);
  assert.notEqual((await call("-r @^n -i 2 -v nothing", env)).code, 0);
  assert.notEqual((await call("-d rack=3 -i 1", env)).code, 0);
  for (const target of ["n1", "@^n", "rack=2"]) assert.equal((await call(`-d ${target} -i 1`, env)).code, 0);
  assert.equal(levels(), null);
});

test("Systole's own devices are listed, described and validated", async () => {
  assert.match((await call("-I")).out, /^systole\/ipmi$/m);
  assert.match((await call("-M -a systole/dummy")).out, /<parameter name="directory"/);
  assert.equal((await call("-K -a systole/dummy -e directory", { OCF_RESKEY_directory: "/run" })).code, 0);
  const { code, out } = await call("-K -a systole/dummy -o directroy=/run --output-as xml");
  assert.equal(code, 1);
  assert.match(out, /valid="false">\s*<command code="-201"><output source="stderr">.*directroy/);
  assert.equal((await call("-K -a systole/dummy -o a=1\naction=off")).code, 64);
});
