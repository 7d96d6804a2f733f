// Tests the warnings of `systole cib verify` about a CIB's environment: missing programs and agents, and quorum.
import assert from "node:assert/strict";
import { test } from "node:test";
import { environmentProblems } from "../../../../../runtime/client/cib/verify.ts";
import { parseXml } from "../../../../../runtime/formats/xml.ts";
import { systole } from "../../fake-node.ts";

/** The problems of a configuration with these sections, on a machine where only `files` exist. */
function problemsOf(sections: string, ...files: string[]) {
  return environmentProblems(parseXml(`<cib><configuration>${sections}</configuration></cib>`), (path) =>
    files.includes(path),
  );
}

const resource = (agentClass: string, type: string) =>
  `<resources><primitive id="a" class="${agentClass}" type="${type}"/></resources>`;
const SYSTEMD = "/run/systemd/system";

test("a missing program is reported, and an installed one is not", () => {
  // Each row: the configuration, the file that it needs, and the other files of the machine.
  for (const [sections, file, ...machine] of [
    [resource("lsb", "mail"), "/etc/init.d/mail"],
    [resource("service", "mail"), "/etc/init.d/mail"],
    [resource("service", "mail"), "/usr/lib/systemd/system/mail.service", SYSTEMD],
    [resource("systemd", "db@15.1"), "/etc/systemd/system/db@.service", SYSTEMD],
    [resource("systemd", "data.mount"), "/run/systemd/generator/data.mount", SYSTEMD],
    [resource("stonith", "fence_wti"), "/usr/sbin/fence_wti"],
    ['<alerts><alert id="a" path="/var/lib/pacemaker/mail.sh"/></alerts>', "/var/lib/pacemaker/mail.sh"],
  ] as const) {
    const found = problemsOf(sections, ...machine).map(({ severity, code, id }) => [severity, code, id]);
    assert.deepEqual(found, [["warning", "program-missing", "a"]], sections);
    assert.deepEqual(problemsOf(sections, file, ...machine), [], sections);
  }
});

test("the unit of the same name replaces a missing init script", () => {
  assert.match(problemsOf(resource("lsb", "mail"), "/lib/systemd/system/mail.service")[0]?.text ?? "", /systemd:mail/);
});

test("an alert program outside the allowed directories is reported, though it exists", () => {
  const alert = (path: string) => problemsOf(`<alerts><alert id="a" path="${path}"/></alerts>`, path);
  assert.match(alert("/opt/mail.sh")[0]?.text ?? "", /alertFolders/);
  assert.deepEqual(alert("systole:webhook"), []);
});

test("two nodes with no-quorum-policy=ignore get advice on what to set", () => {
  const nodes = (...types: string[]) =>
    `<nodes>${types.map((type, at) => `<node id="${at}" uname="n${at}" type="${type}"/>`).join("")}</nodes>`;
  const property = (name: string, value: string) =>
    `<crm_config><cluster_property_set id="s"><nvpair id="p" name="${name}" value="${value}"/></cluster_property_set></crm_config>`;
  const advice = (sections: string) =>
    problemsOf(sections)
      .map(({ text }) => text)
      .join();
  const ignore = property("no-quorum-policy", "ignore");
  assert.match(advice(ignore + nodes("member", "member", "remote")), /twoNode.*arbiter/);
  assert.match(advice(ignore), /ignore.*twoNode/);
  assert.match(advice(ignore + nodes("member", "member", "member")), /^(?!.*twoNode).*ignore/);
  assert.equal(advice(nodes("member", "member", "member")), "");
  assert.equal(advice(nodes("member", "member")), "");
});

test("cib verify says once what an agent lacks, and --json says it for each resource", async () => {
  const agents = {
    ocf: 'class="ocf" provider="nobody" type="one"',
    other: 'class="ocf" provider="nobody" type="two"',
    plugin: 'class="ocf" provider="systole" type="no-such-plugin"',
    script: 'class="lsb" type="no-such-script"',
    fence: 'class="stonith" type="fence_no_such_agent"',
    glue: 'class="stonith" type="external/none"',
  };
  const pairs = Object.keys(agents).map((name) => [`${name}-a`, `${name}-b`]);
  const primitives = Object.entries(agents).map(
    ([name, agent]) => `<primitive id="${name}-a" ${agent}/><primitive id="${name}-b" ${agent}/>`,
  );
  const stdin = `<cib validate-with="pacemaker-3.0" epoch="1" admin_epoch="0" num_updates="0"><configuration><crm_config/><nodes/><resources>${primitives.join("")}</resources><constraints/></configuration><status/></cib>`;
  const idsIn = (text: string): string[] => text.match(/\b[a-z]+-[ab]\b/g) ?? [];

  const { out } = await systole(["cib", "verify", "-"], { stdin });
  const shown = out.split("\n").filter((line) => line.startsWith("warning: ") && idsIn(line).length > 0);
  assert.deepEqual(shown.map(idsIn).sort(), pairs.toSorted());

  const json = await systole(["cib", "verify", "-", "--json"], { stdin });
  for (const id of pairs.flat()) assert.ok(json.out.includes(`"id":"${id}"`), id);
});
