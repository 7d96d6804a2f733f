// Tests the function `bundle` of a configuration file.

import assert from "node:assert/strict";
import { test } from "node:test";
import { bundle, cluster, type Part, resource } from "../../../../runtime/config/mod.ts";
import { formatXml, parseXmlFragment } from "../../../../runtime/formats/xml.ts";
import { diffElements } from "../../../../runtime/kernel/cib/diff.ts";
import { type Element, element } from "../../../../runtime/kernel/cib/element.ts";
import { type Agents, configurationOf } from "../../../../runtime/model/as-code/build.ts";
import { describeConfiguration } from "../../../../runtime/model/as-code/describe.ts";
import { readDocument } from "../../../../runtime/model/as-code/document.ts";
import { fileText } from "../../../../runtime/model/as-code/text.ts";
import { evaluate } from "./evaluate.ts";

const agents: Agents = () => ({ timeouts: {} });

function built(part: Part) {
  const document = readDocument(JSON.parse(JSON.stringify(cluster({ resources: [part] }))));
  return configurationOf(document, element("cib"), agents).configuration;
}

const DATABASE = bundle("db", {
  image: "localhost/db:1",
  replicas: 3,
  promoted: 1,
  firstAddress: "192.0.2.30",
  ports: [5432, { port: 80, inside: 8080 }, { range: "7000-7010" }],
  storage: [{ source: "/srv/db", target: "/data", perReplica: true }],
  meta: { notify: true },
  resource: resource("server", "ocf:lab:db"),
});

test("a bundle becomes Pacemaker's element, and its resource is monitored in both roles", () => {
  const xml = formatXml(built(DATABASE));
  for (const part of [
    '<podman image="localhost/db:1" replicas="3" promoted-max="1"/>',
    '<network ip-range-start="192.0.2.30">',
    'port="80" internal-port="8080"',
    'range="7000-7010"',
    'source-dir-root="/srv/db" target-dir="/data"',
    'name="notify" value="true"',
    'role="Promoted"',
  ])
    assert.ok(xml.includes(part), `${part} in ${xml}`);
});

/** Returns the exported file, and asserts that applying it would change nothing. */
function exported(configuration: Element): string {
  const cib = element("cib", {}, [configuration]);
  const text = fileText(describeConfiguration(cib, agents), []);
  assert.deepEqual(diffElements(configuration, configurationOf(evaluate(text), cib, agents).configuration), []);
  return text;
}

test("a bundle is exported as it was written", () => {
  const text = exported(built(DATABASE));
  assert.match(text, /bundle\("db", \{\s+image: "localhost\/db:1",\s+replicas: 3,\s+promoted: 1,/);
  assert.ok(text.includes('ports: [5432, { port: 80, inside: 8080 }, { range: "7000-7010" }]'), text);
  assert.doesNotMatch(text, /element\(/);
});

test("a bundle from XML keeps its ids, and stays an element only if it has more than the options can say", () => {
  const exportWith = (attributes: string): string =>
    exported(
      parseXmlFragment(`<configuration><resources><bundle id="web"><podman image="web" options="--rm"/>
        <network ${attributes}><port-mapping id="http" port="80"/><port-mapping id="https" port="443"/></network>
        <storage><storage-mapping id="pages" source-dir="/srv" target-dir="/www" options="ro"/></storage>
      </bundle></resources></configuration>`),
    );
  assert.match(exportWith('ip-range-start="192.0.2.30" host-netmask="24" host-interface="eth0"'), /bundle\("web"/);
  assert.match(exportWith('add-host="false"'), /element\(\s*"bundle"/);
});

test("a misspelled option is refused", () => {
  const options = { image: "localhost/db:1", replica: 3 };
  assert.throws(() => built(bundle("db", options)), /unknown key "replica".*"replicas"/);

  const storage = [{ source: "/srv", target: "/data", perReplicas: true }];
  assert.throws(() => built(bundle("db", { image: "localhost/db:1", storage })), /"storage\.0/);
});
