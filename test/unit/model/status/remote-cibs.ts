// A cluster of three members with two remote nodes, a guest node and a bundle, as hand-made CIBs.

import { parseXml } from "../../../../runtime/formats/xml.ts";
import type { Element } from "../../../../runtime/kernel/cib/element.ts";

export function pairs(kind: string, id: string, values: Readonly<Record<string, string>>): string {
  const entries = Object.entries(values).map(
    ([name, value]) => `<nvpair id="${id}-${name}" name="${name}" value="${value}"/>`,
  );
  return `<${kind} id="${id}">${entries.join("")}</${kind}>`;
}

const AGENTS: Readonly<Record<string, string>> = {
  power: 'class="stonith" type="fence_dummy"',
  "box-podman-0": 'class="ocf" provider="heartbeat" type="podman"',
  "box-ip-192.0.2.20": 'class="ocf" provider="heartbeat" type="IPaddr2"',
};

function agent(id: string): string {
  const isConnection = /^(?:[rg]\d+|box-\d)$/.test(id);
  return AGENTS[id] ?? `class="ocf" provider="pacemaker" type="${isConnection ? "remote" : "Dummy"}"`;
}

export function resource(id: string, content = ""): string {
  return `<primitive id="${id}" ${agent(id)}>${content}</primitive>`;
}

export const power = (hosts: string): string =>
  resource("power", pairs("instance_attributes", "power-p", { pcmk_host_list: hosts }));
export const R1 = resource("r1", pairs("instance_attributes", "r1-p", { server: "192.0.2.1", port: "4000" }));
export const GUEST = resource(
  "vm",
  pairs("meta_attributes", "vm-m", { "remote-node": "g1", "remote-addr": "192.0.2.9" }),
);
export const BUNDLE = `<bundle id="box"><podman image="app" replicas="1"/><network ip-range-start="192.0.2.20"/>${resource("inner")}</bundle>`;

/** `running`: ids; with "!" at the end, its monitor has failed since. */
function history(running: readonly string[]): string {
  const entries = running.map((text) => {
    const id = text.replace("!", "");
    const entry = (name: string, call: number, rc: number, intervalMs: number): string => {
      const key = `${call}:1:0:00000000-0000-0000-0000-000000000000`;
      return `<lrm_rsc_op id="${id}_${rc === 0 ? "last_0" : "last_failure_0"}" operation_key="${id}_${name}_${intervalMs}" operation="${name}" call-id="${call}" rc-code="${rc}" op-status="0" interval="${intervalMs}" transition-key="${key}" transition-magic="0:${rc};${key}"/>`;
    };
    return `<lrm_resource id="${id}" ${agent(id)}>${entry("start", 1, 0, 0)}${text.endsWith("!") ? entry("monitor", 2, 1, 30_000) : ""}</lrm_resource>`;
  });
  return `<lrm><lrm_resources>${entries.join("")}</lrm_resources></lrm>`;
}

export function member(id: number, running: readonly string[] = [], isLost = false): string {
  const state = isLost ? 'in_ccm="false" crmd="offline" join="down"' : 'in_ccm="true" crmd="online" join="member"';
  return `<node_state id="${id}" uname="n${id}" ${state} expected="member" systole-incarnation="1">${history(running)}</node_state>`;
}

export const ATTACHED = 'in_ccm="true" node_fenced="0" systole-owner="1.1.7" systole-version="9.9.9"';

export function remote(name: string, running: readonly string[] = [], state = ATTACHED, content = ""): string {
  return `<node_state id="${name}" uname="${name}" remote_node="true" ${state}>${history(running)}${content}</node_state>`;
}

export interface Parts {
  readonly properties?: Readonly<Record<string, string>>;
  readonly nodes?: string;
  readonly resources?: readonly string[];
  readonly constraints?: string;
  readonly states?: readonly string[];
}

/** By default, n1 owns the connection of r1, which runs web. */
export function remoteCib(parts: Parts = {}): Element {
  const { properties = {}, nodes = "", resources = [power("n1 n2 n3 r1"), R1, resource("web")] } = parts;
  const { constraints = '<rsc_location id="web-on-r1" rsc="web" node="r1" score="100"/>' } = parts;
  const { states = [member(1, ["r1"]), member(2, ["power"]), member(3), remote("r1", ["web"])] } = parts;
  const members = [1, 2, 3].map((id) => `<node id="${id}" uname="n${id}"/>`).join("");

  return parseXml(`<cib validate-with="pacemaker-3.9" crm_feature_set="3.16.2" admin_epoch="0" epoch="1" num_updates="0" have-quorum="1" dc-uuid="1">
    <configuration>
      <crm_config>${pairs("cluster_property_set", "options", properties)}</crm_config>
      <nodes>${members}${nodes}</nodes><resources>${resources.join("")}</resources><constraints>${constraints}</constraints>
    </configuration>
    <status>${states.join("")}</status>
  </cib>`);
}
