import assert from "node:assert/strict";
import { test } from "node:test";
import { environmentProblems } from "../../../../../runtime/client/cib/verify.ts";
import { parseXml } from "../../../../../runtime/formats/xml.ts";

function problemsOf(sections: string, ...files: string[]) {
  return environmentProblems(parseXml(`<cib><configuration>${sections}</configuration></cib>`), (path) =>
    files.includes(path),
  );
}

const resource = (agentClass: string, type: string) =>
  `<resources><primitive id="a" class="${agentClass}" type="${type}"/></resources>`;
const SYSTEMD = "/run/systemd/system";

test("a missing program is reported, and an installed one is not", () => {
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
  assert.match(advice(nodes("member", "member", "remote")), /twoNode.*arbiter/);
  assert.match(advice(ignore), /ignore.*twoNode/);
  assert.match(advice(ignore + nodes("member", "member", "member")), /^(?!.*twoNode).*ignore/);
  assert.equal(advice(nodes("member", "member", "member")), "");
  assert.equal(advice(property("systole-voters", "1:1 2:1") + nodes("member", "member")), "");
});
