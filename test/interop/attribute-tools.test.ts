// Compares the tools for attributes, tickets, rules and simulations with Pacemaker's on a file: exit code, output, and
// the resulting CIB.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { formatXml, parseXml } from "../../runtime/formats/xml.ts";
import { ATTRIBUTES_CIB } from "../unit/pacemaker-tools/attributes-cib.ts";
import { callTool } from "../unit/pacemaker-tools/call-tool.ts";
import { comparable } from "./simulation-output.ts";

const SHOP = join(import.meta.dirname, "../golden/cli/files/shop.xml");
const skip = !existsSync("/usr/sbin/crm_attribute") && "the package pacemaker-cli-utils is not installed";
const directory = mkdtempSync(join(tmpdir(), "systole-attribute-tools-"));
after(() => rmSync(directory, { recursive: true }));

/** The arguments of each call, separated by ";". */
const CALLS: Readonly<Record<string, string>> = {
  crm_attribute: `-G; -n count; -n twice -G; -n twice -Gq; -n twice -s more -G; -i o3 -G; -i o3 -n twice -v x; -i o3 -v x; -i o3 -D;
    -n twice -s more -v x; -n twice -s more -D; -n count -s other -v 1; -n new -i own -v 1; -n none -G; -n none -G -d 5; -n none -D; -n count -D;
    -n count -Dq; -n count -v value++; -n count -v value+=4; -n count -v value+=-9; -n count -v value+=INFINITY; -n new -v value++;
    -n count --update=; -n count -v 1 -G; -t rsc_defaults -N n1 -n a -v 1; -t op_defaults -N n1 -n a -v 1;
    -t op_defaults -N n1 -n a; -t tickets -n a -v 1; -t tickets -n granted; -t reboot -n master-db -N n1; -t nodes -l reboot -n master-db -N n1;
    -l reboot -t nodes -n place -N n1; -t crm_config -N n1 -n count; -N n2 -n a -v 1; -N n2 -n a -v 1 -z; -N n1 -n cpu; -N n1 -n place -z;
    -N n1 -n cpu -z; -N n1 -n cpu -z -D; -N N1 -n place -D; -N n1 -G; -N n1 -Gq; -N n2 -G; -N n1 -P ^pla -G; -N n1 -P ^pla -D;
    -N n2 -n a#b -v -INFINITY -l reboot; -N n2 -n a -v 1 -l reboot -z; -N n1 -n master-db -D -l reboot; -N far -n a -v 1; -N nobody -n a -v 1;
    -N n1 -p db; -N n1 -p db:0 -v 4; -N n1 -p db -l forever -v 4; -N n1 -p; -N n1 -n place --output-as=xml; -N n1 -n no --output-as=xml;
    -t bogus -N n1 -n a -v 1; -i o3 --output-as=xml; -N n1 -n no -v 1 --output-as=xml`,
  crm_master: "-N n1 -r db -v 3; -N n1 -r db -l reboot -G -Q; -N n1 -r db -l reboot -D",
  crm_standby: "-N n1; -N n1 -q; -N n1 -v on; -N n1 -v on -l reboot; -N n1 -l forever; -N n1 -D",
  crm_ticket: `-t tA -l; -t tB -l; -t tC -l; -t tA -L; -t tB -L; -t tC -L; -t tA -w; -t no -l; -q; -t tA -q; -t no -q; -c; -t tA -c; -t no -c;
    -t tA -G owner; -t tA -G no; -t tA -G no -d 4; -t tC -G granted; -G owner; -t tB -g; -t tB -g -f; -t tA -g -f; -t tA -r; -t tA -r -f;
    -t new -r -f; -t new -s; -t tB -a; -t tB -S granted -v true; -t tB -S owner -v1 -S expires -v 5 -S term -v 2; -t tB -S owner;
    -t tA -D granted; -t tA -D granted -f; -t tA -D owner; -t tA -C; -t tB -C; -t tA -C -f; -t no -C; -g; -t tA`,
  crm_rule: `-c -r lt -r gt; -c -r gt -r lt; -c -r lt -r range -d 2021-01-01; -c -r range; -c -r range -d 2019-01-01; -c -r lt -d 2020-01-01;
    -c -r gt -d 2090-01-01; -c -r gt -d 2090-01-02; -c -r spec -d 2021-01-01; -c -r spec -d 2021-03-01; -c -r spec -d 2021-05-01;
    -c -r spec -d 2020-05-01; -c -r spec; -c -r hours; -c -r attr; -c -r two; -c -r no; -c -r lt -r gt --output-as=xml; -c; -r lt;
    -c -r lt -d x; -c -r lt -X x`,
  crmadmin: "-N; -N -q; -N -B; -N cluster --output-as=xml; --nodes=remote",
  iso8601: "-d 2020-01-01; -d 2020-W01-1; -d 2020-01-01 -S; -d 2020-13-01; -d 2020; -d x",
  crm_simulate: "-L; -LR; -LS -g hall; -LS -d n1",
};

/** The lines of a CIB, without the root, whose version and author differ. The time of a new grant becomes "now". */
function contentOf(file: string): string[] {
  const parts = parseXml(readFileSync(file, "utf8")).children.map((part) => formatXml(part, { indent: " " }));
  return parts
    .join("")
    .replace(/last-granted="(?!1700000000)\d+"/g, "now")
    .split("\n");
}

for (const [name, calls] of Object.entries(CALLS)) {
  test(`${name} does what Pacemaker's does`, { skip }, async (t) => {
    const file = join(directory, `${name}.xml`);
    const cib = name === "crm_simulate" ? readFileSync(SHOP, "utf8") : ATTRIBUTES_CIB;
    for (const call of calls.split(";")) {
      await t.test(call.trim(), async () => {
        const args = call.trim().split(" ");
        writeFileSync(file, cib);
        const env = { CIB_file: file, PATH: "/usr/sbin:/usr/bin", TZ: process.env["TZ"] };
        const theirs = spawnSync(`/usr/sbin/${name}`, args, { env, argv0: name, encoding: "utf8" });
        // Pacemaker explains a refusal (exit code 4) on the standard output. That text is not compared.
        const expected = { code: theirs.status, out: theirs.status === 4 ? "" : theirs.stdout, cib: contentOf(file) };
        writeFileSync(file, cib);
        const { code, out } = await callTool(name, args, { env: { CIB_file: file } });
        const shown = (text: string) => (name === "crm_simulate" ? comparable(text) : text);
        assert.deepEqual({ code, out: shown(out), cib: contentOf(file) }, { ...expected, out: shown(expected.out) });
      });
    }
  });
}
