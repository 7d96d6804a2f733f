// cibadmin, crm_diff and crm_verify on files. test/interop/cibadmin.test.ts compares them with Debian's.

import assert from "node:assert/strict";
import { closeSync, openSync, readFileSync } from "node:fs";
import { dirname } from "node:path";
import { test } from "node:test";
import fc from "fast-check";
import { parseXml, parseXmlFragment } from "../../../../runtime/formats/xml.ts";
import { withAttributes } from "../../../../runtime/kernel/cib/element.ts";
import { parseSimplePath } from "../../../../runtime/model/xpath/parse.ts";
import { selectBySteps } from "../../../../runtime/model/xpath/select.ts";
import { applyPatch, createPatch } from "../../../../runtime/pacemaker-tools/cib/patch.ts";
import { selectByXpath } from "../../../../runtime/pacemaker-tools/cib/xpath.ts";
import { ToolError } from "../../../../runtime/pacemaker-tools/exit-codes.ts";
import { tool as cibadmin } from "../../../../runtime/pacemaker-tools/programs/cibadmin.ts";
import { runs } from "../../../runs.ts";
import { callTool } from "../call-tool.ts";
import { dummy, SAMPLE, temporaryFiles } from "./sample.ts";

const CIB = parseXml(SAMPLE);

test("the node answers simple queries, and leaves XPath and changes to a process", () => {
  for (const [line, placement] of [
    ["-Q -o crm_config", "node"],
    ["-Ql", "node-if-small"],
    ["-Q --xpath //node_state[@crmd='online']//nvpair[@name='master-db']", "node-if-small"],
    ["-Q --xpath //nvpair[position()=1]", "process"],
    [`-Q --xpath ${"//*".repeat(100)}`, "process"],
    ["-Q -D --xpath //nvpair", "process"],
  ] as const)
    assert.equal(cibadmin("cibadmin", line.split(" ")).placement, placement, line);
});

test("crm_simulate --in-place writes to the shadow or file that the environment names, and needs one", async (t) => {
  const file = temporaryFiles(t);
  const [shadow, plain] = [file("shadow.trial", SAMPLE), file("cib.xml", SAMPLE)];
  const simulate = async (env: Record<string, string>) =>
    (await callTool("crm_simulate", ["--live-check", "--in-place", "--node-up", "n9"], { env })).code;
  const hasNode = (path: string) => readFileSync(path, "utf8").includes('uname="n9"');

  assert.equal(await simulate({ CIB_shadow: "trial", CIB_shadow_dir: dirname(shadow), CIB_file: plain }), 0);
  assert.deepEqual([hasNode(shadow), hasNode(plain)], [true, false]);
  assert.equal(await simulate({ CIB_file: plain }), 0);
  assert.ok(hasNode(plain));
  assert.equal(await simulate({}), 64);
});

test("whatever parses as a simple path selects what the XPath library selects", () => {
  const names = ["cib", "configuration", "resources", "primitive", "nvpair", "*"];
  const steps = names.flatMap((name) => [`/${name}`, `//${name}`]);
  const token = fc.constantFrom(...steps, "[@id='a']", '[@name="x"]', "[@id='']", "/", "[", "'", " ");
  const property = fc.property(fc.array(token, { maxLength: 4 }), (tokens) => {
    const path = tokens.join("");
    const parsed = parseSimplePath(path);
    if (parsed !== undefined) assert.deepEqual(selectBySteps(CIB, parsed), selectByXpath(CIB, path));
  });
  fc.assert(property, { seed: 33, numRuns: runs(3_000) });
});

test("a patch set leads to the changed document, and a damaged one fails without a crash", () => {
  const items = ['<a id="1"/>', '<a id="1" x="y"><b/></a>', '<a id="2"><!--c--></a>', "<b/>", "<!--c-->", "<!--d-->"];
  const documents = fc
    .array(fc.constantFrom(...items), { maxLength: 5 })
    .map((chosen) => parseXmlFragment(`<root><in>${chosen.join("")}</in></root>`));
  const damage = fc.tuple(
    fc.constantFrom("path", "position", "operation"),
    fc.oneof(fc.string(), fc.constantFrom("/root", "move", "99")),
  );
  const property = fc.property(documents, documents, damage, (before, after, [name, value]) => {
    const patch = createPatch(before, after, false);
    assert.deepEqual(patch === undefined ? before : applyPatch(before, patch), after);
    if (patch === undefined) return;
    try {
      applyPatch(before, { ...patch, children: patch.children.map((one) => withAttributes(one, { [name]: value })) });
    } catch (error) {
      assert.ok(error instanceof ToolError, String(error));
    }
  });
  fc.assert(property, { seed: 33, numRuns: runs(3_000) });
});

test("a file is changed in place, because pcs keeps it open", async (t) => {
  const file = temporaryFiles(t)("cib.xml", SAMPLE);
  for (const [args, pattern] of [
    [["-C", "-o", "resources", "-X", dummy("c")], /epoch="6" num_updates="0".*id="c"/s],
    [["-M", "-X", '<node_state id="1" crmd="online"/>'], /epoch="6" num_updates="1"/],
    [["-E", "-f"], /admin_epoch="1".*<resources\/>.*<\/cib>\n$/s],
  ] as const) {
    const descriptor = openSync(file, "r");
    t.after(() => closeSync(descriptor));
    assert.equal((await callTool("cibadmin", args, { env: { CIB_file: file } })).code, 0);
    assert.match(readFileSync(descriptor, "utf8"), pattern);
  }
});

test("a refused command leaves the file as it was", async (t) => {
  const file = temporaryFiles(t)("cib.xml", SAMPLE);
  for (const [code, line, input] of [
    [64, "-R -o resource -p", "<resources/>"],
    [64, "-d -f -A //primitive[", ""],
    [64, "-Q -U alice", ""],
    [65, "-P -p", "<diff/>"],
    [78, "-D -p", '<primitive id="a"/>'],
    [78, "-R -p", ""],
    [107, "-E", ""],
  ] as const) {
    assert.equal((await callTool("cibadmin", line.split(" "), { env: { CIB_file: file }, input })).code, code, line);
    assert.equal(readFileSync(file, "utf8"), SAMPLE);
  }
});

test("--upgrade raises an old schema, and leaves a newer one", async (t) => {
  for (const [schema, expected] of [
    ["pacemaker-1.2", "pacemaker-3.9"],
    ["pacemaker-3.10", "pacemaker-3.10"],
  ] as const) {
    const file = temporaryFiles(t)("cib.xml", SAMPLE.replace("pacemaker-3.9", schema));
    await callTool("cibadmin", ["-u", "-f"], { env: { CIB_file: file } });
    assert.equal(parseXml(readFileSync(file, "utf8")).attributes["validate-with"], expected);
  }
});

test("crm_verify lets crmsh commit despite advice, and despite a constraint on the member of a clone", async () => {
  const verify = (input: string, verbosity = "-VV") => callTool("crm_verify", [verbosity, "-p"], { input });
  const unknown = SAMPLE.replace("</cluster_property_set>", '<nvpair id="u" name="stonith-enable" value="1"/>$&');
  assert.deepEqual(await verify(unknown), { code: 0, out: "", err: "" });
  assert.match((await verify(unknown, "-VVV")).err, /^notice: .*stonith-enable/);
  const member = await verify(
    SAMPLE.replace(dummy("b"), `<clone id="c">${dummy("b")}</clone>`).replace('rsc="a"', 'rsc="b"'),
  );
  assert.equal(member.code, 0);
  assert.match(member.err, /^warning: .*b is inside c.*\n$/);
  const unfenced = await verify(SAMPLE.replace('"false"', '"true"'));
  assert.equal(unfenced.code, 78);
  assert.match(unfenced.err, /^error: /m);
});
