// The rules by which crm_mon and crm_resource list unusual states, as Pacemaker 2.1.5 does.

import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { callTool } from "./call-tool.ts";

const directory = mkdtempSync(join(tmpdir(), "systole-listings-"));
after(() => rmSync(directory, { recursive: true }));

const AGENT = 'class="ocf" provider="heartbeat" type="Dummy"';
const MEMBER = 'in_ccm="true" crmd="online" join="member" expected="member"';
const LOST = 'in_ccm="false" crmd="offline" join="member" expected="member"';

const pairs = (set: string, id: string, values: Record<string, string>): string =>
  `<${set} id="${id}-set">${Object.entries(values)
    .map(([name, value], at) => `<nvpair id="${id}-${at}" name="${name}" value="${value}"/>`)
    .join("")}</${set}>`;

const primitive = (id: string, meta = {}): string =>
  `<primitive id="${id}" ${AGENT}>${pairs("meta_attributes", id, meta)}</primitive>`;
const group = (id: string, ...members: string[]): string => `<group id="${id}">${members.join("")}</group>`;
const clone = (size: number, content: string): string =>
  `<clone id="all">${pairs("meta_attributes", "all", { "clone-max": `${size}` })}${content}</clone>`;

/** Each entry is "OPERATION RESULT [ATTRIBUTES]". */
function history(id: string, ...entries: string[]): string {
  const operations = entries.map((entry, at) => {
    const [operation, result, ...rest] = entry.split(" ");
    const key = entry.includes("operation_key") ? "" : `operation_key="${id}_${operation}_0"`;
    return `<lrm_rsc_op id="${id}_${at}" ${key} operation="${operation}" interval="0" call-id="${at + 1}"
      rc-code="${result}" op-status="0" ${rest.join(" ")}/>`;
  });
  return `<lrm_resource id="${id}" ${AGENT}>${operations.join("")}</lrm_resource>`;
}

function state(name: string, histories: string[] = [], standing = MEMBER, attributes = {}): string {
  return `<node_state id="${name}" uname="${name}" ${standing}>
    <transient_attributes id="${name}">${pairs("instance_attributes", name, attributes)}</transient_attributes>
    <lrm id="${name}"><lrm_resources>${histories.join("")}</lrm_resources></lrm></node_state>`;
}

/**
 * Runs a command line on a cluster whose members are the nodes named nN in `states`. `edit` changes the text of its
 * CIB.
 */
function clusterOf(resources: string, ...states: string[]) {
  const names = states.flatMap((text) => /uname="(n\d)"/.exec(text)?.[1] ?? []);
  const cib = `<cib crm_feature_set="3.16.2" validate-with="pacemaker-3.9" epoch="1" num_updates="0" admin_epoch="0"
    have-quorum="1" dc-uuid="n1"><configuration><crm_config/>
    <nodes>${names.map((name) => `<node id="${name}" uname="${name}"/>`).join("")}</nodes>
    <resources>${resources}</resources><constraints/></configuration><status>${states.join("")}</status></cib>`;

  return async (line: string, edit = (text: string) => text): Promise<string> => {
    const path = join(directory, "cib.xml");
    writeFileSync(path, edit(cib));
    const [program = "", ...args] = line.split(" ");
    const { code, out, err } = await callTool(program, args, { env: { CIB_file: path } });
    assert.equal(code, 0, err);
    return out;
  };
}

const DETAILS = "crm_mon -1rR --include=none,resources";
/** The state of each listed resource, such as "Started n1". */
const conditions = (text: string): string[] => text.match(/(?<=\):\t ).*/g) ?? [];
const running = (id: string): string => history(id, "start 0");
const stopped = (id: string): string => history(id, "monitor 7");

test("a stopped history beyond clone-max is an orphan in the details, and a bare fail count is not", async () => {
  const first = state("n1", [running("web")]);
  const probed = clusterOf(clone(1, primitive("web")), first, state("n2", [stopped("web")]));
  const counted = clusterOf(
    clone(1, primitive("web")),
    first,
    state("n2", [], MEMBER, { "fail-count-web#start_0": "1" }),
  );

  assert.deepEqual(conditions(await probed(DETAILS)), ["Started n1", "ORPHANED Stopped"]);
  assert.doesNotMatch(await probed("crm_mon -1r"), /ORPHANED/);
  assert.deepEqual(conditions(await counted(DETAILS)), ["Started n1"]);
});

test("each numbered history after the active one is an orphan of its own", async () => {
  const histories = [stopped("web:0"), running("web:1"), stopped("web:2"), stopped("web:3")];
  const run = clusterOf(clone(1, primitive("web")), state("n1", histories));

  assert.deepEqual(conditions(await run(DETAILS)), ["Started n1", "ORPHANED Stopped", "ORPHANED Stopped"]);
});

test("a copy that requires no fencing is an orphan on a lost node", async () => {
  const states = [state("n2", [stopped("web")], LOST), state("n1", [running("web")])];
  const listed = async (requires: string) =>
    conditions(await clusterOf(clone(1, primitive("web", { requires })), ...states)(DETAILS));

  assert.deepEqual(await listed("quorum"), ["Started n1", "ORPHANED Stopped"]);
  assert.deepEqual(await listed("fencing"), ["Started n1"]);
});

test("a copy on a guest node whose machine has stopped follows the other active ones", async () => {
  const machines = primitive("vm1", { "remote-node": "g1" }) + primitive("vm2", { "remote-node": "g2" });
  const order = async (machine: string) => {
    const run = clusterOf(
      machines + clone(2, primitive("web")),
      state("n1", [machine, running("g1"), running("vm2"), running("g2")]),
      state("g1", [running("web")], 'remote_node="true"'),
      state("g2", [running("web")], 'remote_node="true"'),
    );
    return (await run(DETAILS)).match(/(?<=web\t.* )g\d/g);
  };

  assert.deepEqual(await order(stopped("vm1")), ["g2", "g1"]);
  assert.deepEqual(await order(history("vm1", "start 1")), ["g1", "g2"]);
});

test("all stopped copies show that a probe has found no agent", async () => {
  const run = clusterOf(clone(2, primitive("web")), state("n1", [history("web", "monitor 5")]), state("n2"));

  assert.deepEqual(conditions(await run(DETAILS)), ["Stopped (not installed) ", "Stopped (not installed) "]);
});

test("a failed stop in a container is an ignored failure", async () => {
  const resources = primitive("box") + primitive("web", { container: "box" });
  const after = (...entries: string[]) =>
    clusterOf(resources, state("n1", [running("box"), history("web", ...entries)]))(DETAILS);

  assert.match(await after("start 0", "stop 1"), /web\t.*FAILED \(failure ignored\)/);
  assert.doesNotMatch(await after("start 1"), /failure ignored/);
});

test("--resource shows the failures of the primitive that it names, not those of a group's members", async () => {
  const run = clusterOf(group("desk", primitive("web")), state("n1", [history("web", "start 1")]));

  assert.match(await run("crm_mon -1 --resource web"), /web start on n1 returned 'error'/);
  assert.doesNotMatch(await run("crm_mon -1 --resource desk"), /Failed Resource Actions/);
});

test("a failure is named after its key", async () => {
  const run = clusterOf(primitive("web"), state("n1", [history("web", 'asyncmon 1 operation_key="web_fail_0"')]));

  assert.match(await run("crm_mon -1"), /web fail on n1 returned/);
});

test("a pending node counts as standby, and as offline until it is in the membership", async () => {
  const joining = (isIn: boolean) =>
    clusterOf("", state("n1"), state("n2", [], `in_ccm="${isIn}" crmd="online" join="down" expected="down"`));

  assert.match(await joining(true)("crm_mon -s"), /1 node online, 1 standby node/);
  assert.match(await joining(false)("crm_mon -s"), /offline node: n2/);
  assert.match(await joining(false)("crm_mon -X"), /name="n2" id="n2" online="false" .* pending="true"/);
});

const ROUTE = 'migrate_source="n1" migrate_target="n2"';

test("the target of a failed migration is listed before its source", async () => {
  const run = clusterOf(
    primitive("vm"),
    state("n1", [history("vm", "start 0", `migrate_to 0 ${ROUTE}`)]),
    state("n2", [history("vm", `migrate_from 1 ${ROUTE}`)]),
  );

  assert.deepEqual(conditions(await run(DETAILS)), ["FAILED [ n2 n1 ]"]);
});

test("on its target, an unfinished migration is listed where the source's state is recorded", async () => {
  const source = state("n1", [history("vm", "start 0", `migrate_to 0 ${ROUTE}`)]);
  const target = state("n2", [running("a"), stopped("vm"), running("b")]);
  const onTarget = async (...states: string[]) => {
    const run = clusterOf(["vm", "a", "b"].map((id) => primitive(id)).join(""), ...states);
    return (await run("crm_mon -1n --node n2")).match(/\w+(?=\t\()/g);
  };

  assert.deepEqual(await onTarget(source, target), ["vm", "a", "b"]);
  assert.deepEqual(await onTarget(target, source), ["a", "b", "vm"]);
});

test("--locate lists the nodes of a group in the reverse order of the status section", async () => {
  const resources = group("desk", primitive("a"), primitive("b"));
  const run = clusterOf(resources, state("n1", [running("b")]), state("n2", [running("a")]));

  assert.equal(await run("crm_resource --locate --quiet --resource desk"), "n2\nn1\n");
});

test("--query-xml shows the members of a cloned group without headers", async () => {
  const run = clusterOf(clone(1, group("desk", primitive("web"))), state("n1", [history("web", "start 1")]));

  assert.match(await run("crm_resource --query-xml --resource all"), /^web\t.*FAILED n1\nResource XML:/);
});

test("no-quorum-policy=suicide is shown as stop in a partition that has never had quorum", async () => {
  const policy = `<crm_config>${pairs("cluster_property_set", "options", { "no-quorum-policy": "suicide" })}</crm_config>`;
  const run = clusterOf("", state("n1"));
  const shown = (quorum: string) =>
    run("crm_mon -X", (cib) => cib.replace("<crm_config/>", policy).replace('have-quorum="1"', quorum));

  assert.match(await shown('have-quorum="0"'), /no-quorum-policy="stop"/);
  assert.match(await shown('have-quorum="0" no-quorum-panic="1"'), /no-quorum-policy="suicide"/);
  assert.match(await shown('have-quorum="1"'), /no-quorum-policy="suicide"/);
});

test("a clone is stopped on a bundle's node only if that has a <node> element", async () => {
  const bundle = `<bundle id="box"><podman image="web"/><network control-port="3121"/>${primitive("inner")}</bundle>`;
  const run = clusterOf(clone(2, primitive("web")) + bundle, state("n1"));
  const listed = (cib: string) => cib.replace("</nodes>", '<node id="box-0" uname="box-0" type="remote"/>$&');

  assert.match(await run("crm_mon -1r"), /Stopped: \[ n1 \]/);
  assert.match(await run("crm_mon -1r", listed), /Stopped: \[ box-0 n1 \]/);
});
