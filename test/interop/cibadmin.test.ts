// Compares cibadmin, crm_diff and crm_verify with Debian's, on files.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import fc from "fast-check";
import { formatXml, parseXml } from "../../runtime/formats/xml.ts";
import { withAttributes } from "../../runtime/kernel/cib/element.ts";
import { FEATURE_SET } from "../../runtime/kernel/cib/version.ts";
import { requires } from "../lab/requires.ts";
import { FakeNode } from "../unit/cli/fake-node.ts";
import { callTool } from "../unit/pacemaker-tools/call-tool.ts";
import { dummy, SAMPLE, temporaryFiles } from "../unit/pacemaker-tools/cib/sample.ts";

const skip = requires({ cibadmin: "pacemaker-cli-utils" });

function debian(tool: string, args: readonly string[], file?: string) {
  const env = { PATH: process.env["PATH"], CIB_file: file };
  const { status, stdout, stderr } = spawnSync(tool, args, { env, encoding: "utf8" });
  return { code: status, out: stdout, err: stderr };
}

const normalized = (text: string): string => formatXml(parseXml(text));
/** The CIB in a file, without its counters: Pacemaker does not raise the epoch for every change of a file. */
const content = (file: string): string =>
  normalized(readFileSync(file, "utf8")).replace(/ (epoch|num_updates)="\d+"/g, "");

const QUERIES = [
  "-Q",
  "-Ql -o resources",
  "--query --scope=status",
  "-Q -o tags",
  "-Qn",
  "-Q -o resources -n",
  "-Q -A //nothing",
  "-Q -A //primitive/@id",
  "-Q -A //primitive -n",
  "-Q -A //nvpair -e",
  "-Q -A / -n",
  "-Q -A //comment()",
  "-Q -A //nvpair[@name='x']/../..",
  "-Q -A //resources/descendant::*[starts-with(@id,'a-')]",
  "-Q -A //primitive[last()]|//node",
  "-Q -A //primitive[not(*)]/preceding-sibling::*",
  "-Q -A //*[@id=//rsc_location/@rsc]",
  "-Q -A //rsc_location[@score>4]/ancestor::* -e",
  "-Q -A //Primitive|//nodes",
  "--empty",
  "--empty pacemaker-3.2",
];

const withScore = (score: number, epoch: number): string =>
  SAMPLE.replace('score="5"', `score="${score}"`).replace('epoch="5"', `epoch="${epoch}"`);

/** The options, and the text for -X. */
const CHANGES: readonly (readonly [string, string?])[] = [
  ["-C -o resources", dummy("c")],
  ["-C -o resources", dummy("a")],
  ["-C -o resources", `<resources>${dummy("c")}${dummy("d")}</resources>`],
  ["-C -o resources", '<primitive id="c"/>'],
  ["-C -o resources", "<a"],
  ["-C -o resources"],
  ["-C", dummy("c")],
  ["-C -o configuration", "<tags/>"],
  ["-C -o constraints", '<rsc_location id="m" rsc="nothing" node="n1" score="5"/>'],
  ["-C -o constraints", '<rsc_location id="b" rsc="a" node="n1" score="5"/>'],
  ["-M", '<nvpair id="a-m-x" value="value++"/>'],
  ["-M", '<nvpair id="a-m-x" value="1"/>'],
  ["-M", '<nvpair id="nothing" value="2"/>'],
  ["-M", '<primitive description="d"/>'],
  ["-M", '<cib admin_epoch="admin_epoch++"/>'],
  ["-M", '<cib epoch="2"/>'],
  [
    "-M",
    '<primitive id="a"><meta_attributes id="a-m"><nvpair id="n" name="n" value="value+=3"/></meta_attributes></primitive>',
  ],
  ["-M -o resources", '<resources><!-- new --><primitive id="b" description="d"/></resources>'],
  ["-M -A //primitive", '<nvpair id="a-m-x" value="7"/>'],
  ["-M -o status", '<node_state id="1" crmd="online"/>'],
  ["-M -c -o resources", dummy("c")],
  ["-M -c -o tags", "<tags/>"],
  ["-M -c", dummy("c")],
  ["-R", dummy("a")],
  ["-R", dummy("nothing")],
  ["-R", "<constraints/>"],
  ["-R -o constraints", '<rsc_location id="l" rsc="b" node="n1" score="1"/>'],
  ["-R -o tags", "<tags/>"],
  ["-R -A //primitive[@id='b']", dummy("c")],
  ["-R", withScore(6, 4)],
  ["-R", withScore(6, 9)],
  ["-R -o configuration", withScore(6, 4)],
  ["-R -o constraints", withScore(6, 4)],
  ["-D", '<primitive id="b"/>'],
  ["-D", '<primitive id="a"/>'],
  ["-D", '<primitive id="b" type="Other"/>'],
  ["-D", "<constraints/>"],
  ["-D -o constraints", '<constraints><rsc_location id="l"/></constraints>'],
  ["-D -o constraints"],
  ["-D -A //nvpair"],
  ["-D -A //nothing"],
  ["-D -A /cib"],
  ["-o resources -D --xpath //primitive[@id='b']/@type"],
  ["-d -A //nvpair"],
  ["-d -f -A //nvpair|//meta_attributes"],
  ["-d -f", "<nvpair/>"],
  ["-E"],
  ["-B"],
  ["-u"],
  ["-u -f"],
];

test("cibadmin prints what Debian's prints", { skip }, async (t) => {
  const file = temporaryFiles(t)("cib.xml", SAMPLE);
  for (const line of QUERIES) {
    const { code, out } = await callTool("cibadmin", line.split(" "), { env: { CIB_file: file } });
    const expected = debian("cibadmin", line.split(" "), file);
    assert.deepEqual([code, out], [expected.code, expected.out], line);
  }
});

test("cibadmin changes a file as Debian's does", { skip }, async (t) => {
  const write = temporaryFiles(t);
  const differences: string[] = [];
  for (const [line, xml] of CHANGES) {
    const args = [...line.split(" "), ...(xml === undefined ? [] : ["-X", xml])];
    const [ours, theirs] = [write("ours.xml", SAMPLE), write("theirs.xml", SAMPLE)];
    const { code, err } = await callTool("cibadmin", args, { env: { CIB_file: ours } });
    const expected = debian("cibadmin", args, theirs);
    if (code !== expected.code || content(ours) !== content(theirs))
      differences.push(`${args.join(" ")}: ${code} ${err}, not ${expected.code}\n${content(ours)}\n${content(theirs)}`);
  }
  assert.deepEqual(differences, []);
});

/** Resources in any order, some in a group, with comments between them. */
const cibs = fc
  .tuple(
    fc.shuffledSubarray(["a", "b", "c", "d", "e", "<!--x-->", "<!--y-->"]),
    fc.nat(4),
    fc.constantFrom("", ' description="it\'s"', ' description="other"'),
  )
  .map(([items, grouped, description]) => {
    const texts = items.map((item) => (item.startsWith("<") ? item : dummy(item).replace(">", `${description}>`)));
    const group = `<group id="g">${dummy("first")}${texts.slice(0, grouped).join("")}</group>`;
    const resources = `<resources>${texts.slice(grouped).join("")}${grouped === 0 ? "" : group}</resources>`;
    return SAMPLE.replace(/<resources>.*<\/resources>/, resources).replace(/<rsc_location[^>]*>/, "");
  });

test("each crm_diff applies the patch sets of the other", { skip }, async (t) => {
  const write = temporaryFiles(t);
  const property = fc.asyncProperty(cibs, cibs, async (before, after) => {
    const compare = ["-u", "-o", write("before.xml", before), "-n", write("after.xml", after)];
    const apply = (patch: string) => ["-o", write("before.xml", before), "-p", write("patch.xml", patch)];
    const [ours, theirs] = [await callTool("crm_diff", compare), debian("crm_diff", compare)];
    assert.equal(ours.code, theirs.code);
    if (ours.code === 0) return;
    assert.equal(normalized(debian("crm_diff", apply(ours.out)).out), normalized(after), ours.out);
    assert.equal(normalized((await callTool("crm_diff", apply(theirs.out))).out), normalized(after), theirs.out);
  });
  await fc.assert(property, { seed: 33, numRuns: 40 });
});

test("the digest of a patch set is Pacemaker's", { skip }, async (t) => {
  const write = temporaryFiles(t);
  const after = withScore(6, 6).replace('value="1"', 'value="it\'s &lt;"');
  const args = ["--cib", "-o", write("before.xml", SAMPLE), "-n", write("after.xml", after)];
  const digest = ({ out }: { out: string }) => parseXml(out).attributes["digest"];
  assert.equal(digest(await callTool("crm_diff", args)), digest(debian("crm_diff", args)));
});

test("crm_verify accepts what Debian's accepts", { skip }, async () => {
  for (const xml of [
    SAMPLE,
    SAMPLE.replace('"false"', '"true"'),
    SAMPLE.replace('rsc="a"', 'rsc="nothing"'),
    SAMPLE.replace('node="n1"', 'node="n9"'),
    SAMPLE.replace('name="stonith-enabled"', 'name="unknown" value="1"/><nvpair id="p" name="stonith-enabled"'),
    SAMPLE.replace(/<status>.*<\/status>/, ""),
    "<resources/>",
  ])
    assert.equal((await callTool("crm_verify", ["-X", xml])).code, debian("crm_verify", ["-X", xml]).code, xml);
});

test("Debian's tools can change the output of `systole cib query`", { skip }, async (t) => {
  const node = await FakeNode.start();
  t.after(() => node.stop());
  node.cib = withAttributes(node.cib, { crm_feature_set: FEATURE_SET });
  const file = temporaryFiles(t)("cib.xml", (await node.run("cib query")).out);
  const { code, err } = debian("cibadmin", ["-C", "-o", "resources", "-X", dummy("c")], file);
  assert.equal(code, 0, err);
});
