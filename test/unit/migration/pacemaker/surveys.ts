// Surveys of Pacemaker clusters, written by hand.

import { parseXml } from "../../../../runtime/formats/xml.ts";
import type { LocalHost } from "../../../../runtime/migration/import/local-host.ts";
import { convertSurvey } from "../../../../runtime/migration/pacemaker/convert/convert.ts";
import { secretParameters } from "../../../../runtime/migration/pacemaker/source/secrets.ts";
import {
  type Choices,
  isBlocking,
  type MigrationNote,
  type Survey,
} from "../../../../runtime/migration/pacemaker/types.ts";
import { digestText } from "../../../../runtime/model/history/digest-text.ts";
import { md5Hex } from "../../../../runtime/os/md5.ts";

type Pairs = Readonly<Record<string, string>>;

export const EPOCH_SECONDS = 1_800_000_000;
export const TWO_NODE = "two_node: 1";
export const QUORUM_DEVICE = "device {\nmodel: net\nvotes: 1\nnet {\nhost: 192.0.2.9\n}\n}";
export const ARBITER: Choices = { settings: [{ path: ["quorum", "arbiter", "plugin"], value: "http-register" }] };

export function pairs(owner: string, values: Pairs): string {
  const pair = ([name, value]: [string, string]) =>
    `<nvpair id="${owner}-${name.replace("#", ".")}" name="${name}" value="${value}"/>`;
  return Object.entries(values).map(pair).join("");
}

/** `agent` is CLASS:PROVIDER:TYPE or CLASS:TYPE. */
export function primitive(id: string, agent: string, parameters: Pairs = {}, inner = ""): string {
  const [agentClass, ...rest] = agent.split(":");
  const provider = agentClass === "ocf" ? `provider="${rest.shift()}"` : "";
  const set = `<instance_attributes id="${id}-i">${pairs(id, parameters)}</instance_attributes>`;
  return `<primitive id="${id}" class="${agentClass}" ${provider} type="${rest.join(":")}">${set}${inner}</primitive>`;
}

export const SWITCH = primitive("switch", "stonith:fence_switch", { pcmk_host_list: "n1 n2 n3 n4" });

export interface Site {
  readonly nodes?: number;
  readonly quorum?: string;
  readonly properties?: Pairs;
  readonly resources?: string;
  readonly constraints?: string;
  /** Further sections of the configuration. */
  readonly sections?: string;
  readonly tickets?: string;
  readonly attributes?: Readonly<Record<string, Pairs>>;
  /** The node of each resource that runs. */
  readonly running?: Pairs;
  readonly offline?: string;
  readonly sbd?: Partial<Survey["sbd"]>;
  readonly problems?: Survey["problems"];
}

function history(node: string, { resources = SWITCH, running = {} }: Site): string {
  return [...resources.matchAll(/<primitive (id="([^"]+)"[^>]*)>(.*?)<\/instance_attributes>/g)]
    .map(([, attributes, id = "", set = ""]) => {
      const found = [...set.matchAll(/name="(.*?)" value="(.*?)"/g)];
      const digest = md5Hex(digestText(new Map(found.map(([, name = "", value = ""]) => [name, value]))));
      const code = running[id] === node ? 0 : 7;
      const key = `1:1:${code}:00000000-0000-0000-0000-000000000000`;
      const result = `call-id="1" rc-code="${code}" op-status="0" interval="0" transition-key="${key}" transition-magic="0:${code};${key}"`;
      return `<lrm_resource ${attributes}><lrm_rsc_op id="${id}_last_0" operation="monitor" op-digest="${digest}" ${result}/></lrm_resource>`;
    })
    .join("");
}

function nodeState(id: number, site: Site): string {
  const node = `n${id}`;
  if (site.offline === node)
    return `<node_state id="${id}" uname="${node}" in_ccm="false" crmd="offline" join="down"/>`;
  const attributes = pairs(`status-${id}`, site.attributes?.[node] ?? {});
  return `<node_state id="${id}" uname="${node}" in_ccm="true" crmd="online" join="member" expected="member">
    <transient_attributes id="${id}"><instance_attributes id="status-${id}">${attributes}</instance_attributes></transient_attributes>
    <lrm id="${id}"><lrm_resources>${history(node, site)}</lrm_resources></lrm></node_state>`;
}

export function surveyOf(site: Site = {}): Survey {
  const { nodes = 3, quorum = "", properties = {}, resources = SWITCH, constraints = "", sections = "" } = site;
  const ids = Array.from({ length: nodes }, (_, at) => at + 1);
  const nodeList = ids.map((id) => `node {\nname: n${id}\nnodeid: ${id}\nring0_addr: 192.0.2.${id}\n}`).join("\n");
  const cibXml = `<cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" admin_epoch="0" epoch="9" num_updates="4" have-quorum="1" dc-uuid="1">
    <configuration><crm_config><cluster_property_set id="cib-bootstrap-options">${pairs("o", properties)}</cluster_property_set></crm_config>
    <nodes>${ids.map((id) => `<node id="${id}" uname="n${id}"/>`).join("")}</nodes>
    <resources>${resources}</resources><constraints>${constraints}</constraints>${sections}</configuration>
    <status>${ids.map((id) => nodeState(id, site)).join("")}<tickets>${site.tickets ?? ""}</tickets></status></cib>`;
  return {
    epochMs: EPOCH_SECONDS * 1_000,
    node: "n1",
    cibXml,
    corosyncConf: `totem {\ncluster_name: shop\ntoken: 1000\n}\nquorum {\n${quorum}\n}\nnodelist {\n${nodeList}\n}\n`,
    sbd: { isRunning: false, watchdogDevice: "/dev/watchdog", watchdogTimeoutMs: 5_000, disks: [], ...site.sbd },
    secrets: secretParameters(parseXml(cibXml)),
    problems: site.problems ?? [],
  };
}

const HOST: LocalHost = {
  hostName: "elsewhere",
  addresses: [],
  addressesOf: async () => [],
  hasFile: (path) => !path.endsWith("absent"),
};

export function convert(survey: Survey, choices: Choices = {}) {
  return convertSurvey(survey, choices, HOST);
}

export function blockers({ findings }: { readonly findings: readonly MigrationNote[] }): string[] {
  return findings.filter(isBlocking).map(({ code }) => code);
}

export function differences({ findings }: { readonly findings: readonly MigrationNote[] }): string[] {
  return findings.filter(({ severity }) => severity === "difference").map(({ code }) => code);
}
