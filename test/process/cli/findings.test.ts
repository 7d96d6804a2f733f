// Tests that each mistake in a configuration is reported however it arrives: by a single command, in a file, and by
// `doctor` once it is live.

import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { parseXml } from "../../../runtime/formats/xml.ts";
import { CIB_TEXT, FakeNode } from "../../unit/cli/fake-node.ts";

interface Mistake {
  readonly command: string;
  /** A text of the sound CIB, and the same mistake as XML, which is inserted before that text. */
  readonly xml: readonly [string, string];
  readonly finding: RegExp;
  /** The command is refused. Otherwise it only warns. */
  readonly isRefused?: true;
  /** The mistake may be intended, so only the change that adds it gets a warning. */
  readonly isSaidOnce?: true;
}

const pair = (name: string, value: string) => `<nvpair id="wrong" name="${name}" value="${value}"/>`;
const PARAMETER = '<nvpair id="power-is-directory"';
const META = '<nvpair id="web-meta-threshold"';
const RACK = `<primitive id="rack" class="stonith" type="systole:dummy"><instance_attributes id="rack-is"><nvpair id="rack-directory" name="directory" value="/rack"/><nvpair id="rack-hosts" name="pcmk_host_list" value="n1"/></instance_attributes></primitive>`;
const SOUND = CIB_TEXT.replace("</resources>", `${RACK}$&`).replace("<constraints/>", "<constraints></constraints>");

const MISTAKES: readonly Mistake[] = [
  {
    command: "resource update web --meta resource-stickyness=1",
    xml: [META, pair("resource-stickyness", "1")],
    finding: /"resource-stickiness"/,
    isRefused: true,
  },
  {
    command: "resource update web --meta glue=1",
    xml: [META, pair("glue", "1")],
    finding: /(attribute|option) "glue"/,
    isRefused: true,
    isSaidOnce: true,
  },
  {
    command: "fence-device update power --param pcmk_host_list=n1,n2,n33",
    xml: [PARAMETER, pair("pcmk_host_list", "n1,n2,n33")],
    finding: /"n33"/,
  },
  {
    command: "fence-device update power --param pcmk_host_map=n1:1;n2:1;n3:3",
    xml: [PARAMETER, pair("pcmk_host_map", "n1:1;n2:1;n3:3")],
    finding: /same plug/,
  },
  {
    command: "resource update web --add-op monitor,interval=7s,role=Promoted",
    xml: ["</operations>", '<op id="wrong" name="monitor" interval="7s" role="Promoted"/>'],
    finding: /not promotable/,
    isRefused: true,
  },
  {
    command: "resource update web --add-op stop,on-fail=standby",
    xml: ["</operations>", '<op id="wrong" name="stop" interval="0" on-fail="standby"/>'],
    finding: /failed stop/,
    isRefused: true,
  },
  {
    command: "constraint add promote of web before desk",
    xml: [
      "</constraints>",
      '<rsc_order id="wrong" first="web" first-action="promote" then="desk" then-action="start"/>',
    ],
    finding: /not promotable/,
    isRefused: true,
  },
  {
    command: "constraint add web prefers n22",
    xml: ["</constraints>", '<rsc_location id="wrong" rsc="web" node="n22" score="1"/>'],
    finding: /no node "n22"/,
    isRefused: true,
  },
  {
    command: "constraint add web prefers nodes where #uname eq n22",
    xml: [
      "</constraints>",
      '<rsc_location id="wrong" rsc="web"><rule id="rule" score="1"><expression id="name" attribute="#uname" operation="eq" value="n22"/></rule></rsc_location>',
    ],
    finding: /no node "n22"/,
  },
  {
    command: "fence level add n2 1 rack",
    xml: [
      "</configuration>",
      '<fencing-topology><fencing-level id="wrong" target="n2" index="1" devices="rack"/></fencing-topology>',
    ],
    finding: /rack does not name n2/,
    isRefused: true,
  },
  {
    command: "resource create app lsb:no-such-script",
    xml: ["</resources>", '<primitive id="app" class="lsb" type="no-such-script"/>'],
    finding: /init\.d\/no-such-script/,
    isSaidOnce: true,
  },
];

for (const {
  command,
  xml: [anchor, xml],
  finding,
  isRefused,
  isSaidOnce,
} of MISTAKES) {
  test(`every entrance names the mistake of "${command}"`, async (t) => {
    const node = await FakeNode.start();
    const directory = mkdtempSync(join(tmpdir(), "systole-findings-"));
    t.after(() => node.stop());
    t.after(() => rmSync(directory, { recursive: true }));
    const assertReports = async (line: string, exitCode: number): Promise<void> => {
      const { code, out, err } = await node.run(line);
      assert.match(out + err, finding, `${line}\n${out}${err}`);
      assert.equal(code, exitCode, line);
    };

    const wrong = SOUND.replace(anchor, xml + anchor);
    node.cib = parseXml(wrong);
    writeFileSync(`${directory}/cib.xml`, wrong);
    writeFileSync(`${directory}/cluster.ts`, (await node.run("config export")).out);

    node.cib = parseXml(SOUND);
    assert.doesNotMatch((await node.run("doctor")).out, finding);
    await assertReports(`${command} --plan`, isRefused ? 1 : 0);
    await assertReports(`config plan ${directory}/cluster.ts`, 2);
    await assertReports(`cib apply ${directory}/cib.xml`, 0);

    assert.equal(finding.test((await node.run("doctor")).out), !isSaidOnce);
    if (!isSaidOnce) await assertReports(`cib verify ${directory}/cib.xml`, 0);
    assert.doesNotMatch((await node.run("resource create other dummy --plan")).out, finding);
  });
}

test("a plan names the dangers of which the change would warn", async (t) => {
  const node = await FakeNode.start();
  t.after(() => node.stop());

  const command = "fence-device update power --param pcmk_host_list=n1,n2";
  const planned = await node.run(`${command} --plan`);
  assert.match(planned.err, /n3/);
  assert.equal(planned.err, (await node.run(command)).err);
});
