// A small cluster in a file, for the tests of crm_resource and crm_failcount.

import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { callTool } from "./call-tool.ts";

const AGENT = 'class="ocf" provider="pacemaker" type="Dummy"';

const set = (kind: string, owner: string, name: string, value: string): string =>
  `<${kind} id="${owner}-${kind}"><nvpair id="${owner}-${name}" name="${name}" value="${value}"/></${kind}>`;

function operation(id: string, task: string, call: number, { result = 0, intervalMs = 0, entry = "last_0" } = {}) {
  const times = `last-rc-change="${1_700_000_000 + call}" exec-time="1"`;
  return `<lrm_rsc_op id="${id}_${entry}" operation_key="${id}_${task}_${intervalMs}" operation="${task}" call-id="${call}" rc-code="${result}" op-status="0" interval="${intervalMs}" transition-key="1:1:0:x" ${times}/>`;
}

const history = (id: string, task = "start", more = ""): string =>
  `<lrm_resource id="${id}" ${AGENT}>${more}${operation(id, task, 5)}</lrm_resource>`;

const FAILED_MONITOR = operation("web", "monitor", 2, { result: 7, intervalMs: 10_000, entry: "last_failure_0" });

const nodeState = (id: number, histories: string, attributes: string): string =>
  `<node_state id="${id}" uname="n${id}" in_ccm="true" crmd="online" join="member" expected="member">
<lrm id="${id}"><lrm_resources>${histories}</lrm_resources></lrm>
<transient_attributes id="${id}"><instance_attributes id="status-${id}">${attributes}</instance_attributes></transient_attributes></node_state>`;

const COUNTS = `<nvpair id="f1" name="fail-count-web#monitor_10000" value="2"/><nvpair id="f2" name="fail-count-web#promote_0" value="1"/>`;

/** web and the group run on n1, where web has failed before; db is promoted there. */
export const RESOURCE_CIB = `<cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" epoch="1" num_updates="0" admin_epoch="0" have-quorum="1" dc-uuid="1">
<configuration><crm_config>${set("cluster_property_set", "options", "stonith-enabled", "false")}</crm_config>
<nodes><node id="1" uname="n1"/><node id="2" uname="n2"/></nodes>
<resources>
<template id="base" ${AGENT}>${set("instance_attributes", "base", "fake", "inherited")}</template>
<primitive id="web" template="base"/>
<primitive id="off" ${AGENT}>${set("meta_attributes", "off", "target-role", "Stopped")}</primitive>
<group id="group"><primitive id="first" ${AGENT}>${set("meta_attributes", "first", "target-role", "Started")}</primitive><primitive id="second" ${AGENT}/></group>
<clone id="dbs">${set("meta_attributes", "dbs", "promotable", "true")}<primitive id="db" ${AGENT}>${set("instance_attributes", "db", "port", "5432")}</primitive></clone>
</resources>
<constraints><rsc_location id="web-home" rsc="web" node="n1" score="10"/><rsc_colocation id="with-web" rsc="group" with-rsc="web" score="INFINITY"/></constraints>
</configuration><status>
${nodeState(1, history("web", "start", FAILED_MONITOR) + history("first") + history("second") + history("db", "promote"), COUNTS)}
${nodeState(2, history("db"), "")}
</status></cib>
`;

/** `run` takes a command line without quotes; a line that begins with an option is one of crm_resource. */
export function cibFile(t: TestContext, text = RESOURCE_CIB) {
  const directory = mkdtempSync(join(tmpdir(), "systole-resource-"));
  t.after(() => rmSync(directory, { recursive: true, force: true }));
  const path = join(directory, "cib.xml");
  writeFileSync(path, text);
  const run = (line: string, env: Record<string, string> = {}) => {
    const [name = "", ...args] = (line.startsWith("-") ? `crm_resource ${line}` : line).split(" ");
    return callTool(name, args, { env: { CIB_file: path, ...env } });
  };
  return { directory, path, run, text: () => readFileSync(path, "utf8") };
}
