// Tests the defaults of definitions, the implicit resources, and the comparison of digests.
//
// Clusters are written in the notation of test/golden/scheduler/cib-text.ts.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseXml } from "../../../../../runtime/formats/xml.ts";
import { element } from "../../../../../runtime/kernel/cib/element.ts";
import { REDACTED } from "../../../../../runtime/model/embedded-passwords.ts";
import { digestText } from "../../../../../runtime/model/history/digest-text.ts";
import { md5Hex } from "../../../../../runtime/os/md5.ts";
import { changeOf, unfencingDigests } from "../../../../../runtime/services/scheduler/define/changes.ts";
import { define, primitivesWithin } from "../../../../../runtime/services/scheduler/define/define.ts";
import type { Definitions } from "../../../../../runtime/services/scheduler/define/definitions.ts";
import { operationOf } from "../../../../../runtime/services/scheduler/define/operations.ts";
import { parametersOf } from "../../../../../runtime/services/scheduler/define/parameters.ts";
import { cibFromLines } from "../../../../golden/scheduler/cib-text.ts";

const NODE = { name: "n1", attributes: new Map<string, string>() };

/** The definitions of a cluster with these lines, and its primitive `id`. */
function defined(id: string, ...lines: string[]) {
  const definitions = define(cibFromLines(["nodes n1", ...lines].join("\n")), { nowEpochSeconds: 1000, md5Hex });
  const primitive = definitions.resources.flatMap(primitivesWithin).find((candidate) => candidate.id === id);
  assert.ok(primitive);
  return { definitions, primitive };
}

const digest = (values: Record<string, string>): string => md5Hex(digestText(new Map(Object.entries(values))));

test("a probe takes the timeout of the most frequent enabled monitor", () => {
  const monitors =
    "op monitor interval=9 timeout=9 op monitor interval=5 timeout=5 op monitor interval=1 timeout=1 enabled=false";
  const { definitions, primitive } = defined("db", `primitive db ${monitors}`);
  assert.equal(operationOf(definitions, primitive, "monitor", 0).timeoutMs, 5000);
});

function withTimeoutWhere(condition: string) {
  return parseXml(`<cib><configuration>
    <resources><primitive id="a" class="ocf" type="A"/><primitive id="b" class="ocf" type="B"/></resources>
    <op_defaults><meta_attributes><rule>${condition}</rule><nvpair name="timeout" value="7"/></meta_attributes></op_defaults>
  </configuration></cib>`);
}

test("primitives share an operation only if its defaults are the same for them", () => {
  const probes = (definitions: Definitions) =>
    definitions.primitives.map((primitive) => operationOf(definitions, primitive, "monitor", 0));

  const lines = ["primitive a", "primitive b op monitor interval=5 timeout=5", "primitive c"];
  const [a, b, c] = probes(defined("a", ...lines).definitions);
  assert.equal(a, c);
  assert.equal(b?.timeoutMs, 5000);

  const [other, matching] = probes(
    define(withTimeoutWhere('<rsc_expression type="B"/>'), { nowEpochSeconds: 0, md5Hex }),
  );
  assert.deepEqual([other?.timeoutMs, matching?.timeoutMs], [20_000, 7000]);
});

test("a configuration is read again only if it has a date rule", () => {
  const isReused = (condition: string): boolean => {
    const cib = withTimeoutWhere(condition);
    const at = (nowEpochSeconds: number) => define(cib, { nowEpochSeconds, md5Hex }).resources;
    return at(1) === at(2);
  };
  assert.equal(isReused('<rsc_expression type="B"/>'), true);
  assert.equal(isReused('<date_expression operation="gt" start="2030-01-01"/>'), false);
});

test("a failed stop fences, or blocks without fencing, and never merely stops", () => {
  const policy = (...lines: string[]) => {
    const { definitions, primitive } = defined("db", "primitive db op stop on-fail=stop", ...lines);
    return operationOf(definitions, primitive, "stop", 0).onFail;
  };
  assert.equal(policy(), "fence");
  assert.equal(policy("property stonith-enabled=false"), "block");
});

test("a device that provides unfencing makes every service require it", () => {
  const lines = ["primitive db", "primitive scsi stonith:fence_scsi provides=unfencing"];
  assert.equal(defined("db", ...lines).primitive.settings.requires, "unfencing");
  assert.equal(defined("scsi", ...lines).primitive.settings.requires, "quorum");
});

test("a bundle's container gets the options that running containers were started with", () => {
  const bundle = "bundle web image=httpd replicas=2 network ip-range-start=10.0.0.254 port port=80";
  assert.equal(
    defined("web-docker-1", bundle).primitive.parameters.get("run_opts"),
    " --restart=no -h web-1 -e PCMK_stderr=1 -e PCMK_remote_port=3121 -p 10.0.1.1:80:80  --add-host=web-0:10.0.0.254 --add-host=web-1:10.0.1.1",
  );
});

test("a bundle's connection without an address goes to the node of its container", () => {
  const { definitions, primitive } = defined(
    "web-0",
    "primitive app",
    "bundle web of app image=httpd network control-port=9",
  );
  assert.equal(parametersOf(definitions, primitive, NODE, "n2").get("addr"), "n2");
});

test("the digests of a start decide between no change, reload and restart", () => {
  const { definitions, primitive } = defined("db", "primitive db params port=1 password=x");
  const change = (attributes: Record<string, string>) =>
    changeOf(definitions, primitive, NODE, element("lrm_rsc_op", { operation: "start", interval: "0", ...attributes }));
  const reloadable = { "op-digest": "other", "op-force-restart": " port " };
  const redacted = { "op-digest": REDACTED, "op-secure-params": " password " };

  assert.equal(change({ "op-digest": digest({ port: "1", password: "x" }) }), "none");
  assert.equal(change({ "op-digest": "other" }), "restart");
  assert.equal(change({ ...reloadable, "op-restart-digest": digest({ port: "1" }) }), "reload");
  assert.equal(change({ ...reloadable, "op-restart-digest": digest({ port: "2" }) }), "restart");
  assert.equal(change(redacted), "none");
  assert.equal(change({ ...redacted, "op-secure-digest": digest({ port: "1" }) }), "none");
  assert.equal(change({ ...redacted, "op-secure-digest": digest({ port: "2" }) }), "restart");
  assert.equal(change({}), "unknown");
});

test("a node that was unfenced by any instance of a cloned device need not be unfenced again", () => {
  const lines = ["primitive scsi stonith:fence_scsi provides=unfencing params key=1", "clone all of scsi"];
  const { definitions, primitive } = defined("scsi", ...lines);
  const changed = (key: string): boolean => {
    const attributes = new Map([["#digests-all", `scsi:1:fence_scsi:${digest({ key })},`]]);
    return unfencingDigests(definitions, primitive, { name: "n1", attributes }).changed;
  };
  assert.equal(changed("1"), false);
  assert.equal(changed("2"), true);
});

test("unusable nodes and clones are reported with their released codes", () => {
  const clone = (id: string, option: string, value: string, agentClass: string) =>
    `<clone id="${id}s"><meta_attributes><nvpair name="${option}" value="${value}"/></meta_attributes><primitive id="${id}" class="${agentClass}" type="a"/></clone>`;
  const cib = parseXml(`<cib><configuration>
    <nodes><node id="1" uname="n1" type="member"/><node uname="n2"/><node id="3" uname="n3" type="odd"/></nodes>
    <resources>
      ${clone("unit", "promotable", "true", "systemd")}${clone("db", "promotable", "true", "ocf")}
      ${clone("worker", "clone-max", "10001", "ocf")}${clone("helper", "clone-max", "10000", "ocf")}
    </resources>
  </configuration></cib>`);

  assert.deepEqual(
    define(cib, { nowEpochSeconds: 1000, md5Hex }).problems.map(({ code, element }) => `${code} ${element}`),
    ["node-without-id n2", "node-type-unknown 3", "agent-not-promotable unit", "too-many-instances workers"],
  );
});
