// A cluster of two nodes with the surveys of its resource "db".

import assert from "node:assert/strict";
import { Comparisons } from "../../../../runtime/advice/standbys/comparisons.ts";
import { parseXml } from "../../../../runtime/formats/xml.ts";
import { applyEdits } from "../../../../runtime/kernel/cib/edits.ts";
import type { Element } from "../../../../runtime/kernel/cib/element.ts";
import { configurationAt } from "../../../../runtime/model/cib/configuration.ts";
import { momentAt } from "../../../../runtime/model/cib/moment.ts";
import { LocalData } from "../../../../runtime/model/records/preflight/local-data.ts";
import type {
  DataLocation,
  Survey,
  SurveyedFile,
  SurveyedFiles,
} from "../../../../runtime/model/records/preflight/survey.ts";
import {
  definitionOn,
  PREFLIGHT_ATTRIBUTE,
  preflightText,
  primitivesById,
} from "../../../../runtime/model/records/preflight.ts";
import { attributeEdit } from "../../../../runtime/services/attributes/edits.ts";

export const LOCAL: DataLocation = { path: "/srv/db/data", mountPoint: "/", storage: "local" };
export const MOMENT = momentAt(0);

export type Surveyed = DataLocation[] | Survey | undefined;

export function configured(resources: string, constraints = "", status = "") {
  const cib = parseXml(`<cib validate-with="pacemaker-3.9"><configuration><crm_config/>
    <nodes><node id="1" uname="n1"/><node id="2" uname="n2"/></nodes>
    <resources>${resources}</resources><constraints>${constraints}</constraints></configuration><status>${status}</status></cib>`);
  return { cib, primitives: primitivesById(configurationAt(cib, MOMENT)) };
}

/** Of a move from n1 to n2. `others`: the survey of every other resource. */
export function riskOf(resources: string, constraints: string, here: Surveyed, there: Surveyed, others?: Survey) {
  const { cib, primitives } = configured(resources, constraints);
  const data = new LocalData(cib, MOMENT, (id, node) => {
    if (id !== "db") return others;
    const survey = node === "n1" ? here : there;
    return Array.isArray(survey) ? { data: survey } : survey;
  });

  const resource = primitives.get("db");
  return resource && data.worstRisk(resource, "n1", ["n1", "n2"]);
}

export function file(path: string, changes: Partial<SurveyedFile> = {}): SurveyedFile {
  return { path, kind: "configuration", state: "present", digest: path, access: "0644 root:root", ...changes };
}

/** Of "db", by node. `restartProblem`: why it would not start again. */
type Lists = Readonly<Record<string, Partial<SurveyedFiles> & { restartProblem?: string; data?: DataLocation[] }>>;

export function withFiles(cib: Element, lists: Lists): Element {
  const resource = primitivesById(configurationAt(cib, MOMENT)).get("db") ?? assert.fail();
  const edits = Object.entries(lists).flatMap(([node, { restartProblem, data = [], ...list }]) => {
    const result = { state: "ready", ...(restartProblem && { reason: restartProblem }) } as const;
    const survey = { data, files: { keyId: "key", entries: [], extras: [], ...list } };
    const text = preflightText([[definitionOn(cib, resource, node, MOMENT), result, survey]], new Set());
    return attributeEdit(cib, node.slice(1), PREFLIGHT_ATTRIBUTE, text) ?? [];
  });

  const edited = applyEdits(cib, edits);
  assert.ok(edited.ok);
  return edited.cib;
}

/** "db" runs on the `active` nodes. */
export function comparedCib(resources: string, lists: Lists, active = ["n1"]): Element {
  const started = `<lrm><lrm_resources><lrm_resource id="db"><lrm_rsc_op id="db_last_0" operation="start" interval="0"
    call-id="1" rc-code="0" op-status="0"/></lrm_resource></lrm_resources></lrm>`;
  const states = ["n1", "n2"].map(
    (node) => `<node_state id="${node.slice(1)}" uname="${node}">${active.includes(node) ? started : ""}</node_state>`,
  );
  return withFiles(configured(resources, "", states.join("")).cib, lists);
}

/** Of /etc/db, which n2 has with other content. */
export function severityOfEdit(resources: string): string {
  const lists = { n1: { entries: [file("/etc/db")] }, n2: { entries: [file("/etc/db", { digest: "edited" })] } };
  const [comparison] = new Comparisons(comparedCib(resources, lists), MOMENT, ["n1", "n2"]).of("db");
  return comparison?.differences[0]?.severity ?? "none";
}

/** The preflight check of "db" fails on these nodes. */
export function withUnready(cib: Element, nodes: readonly string[]): Element {
  const resource = primitivesById(configurationAt(cib, MOMENT)).get("db") ?? assert.fail();
  const edits = nodes.flatMap((node) => {
    const result = { state: "not-ready", reason: "The unit db.service does not exist." } as const;
    const text = preflightText([[definitionOn(cib, resource, node, MOMENT), result]], new Set());
    return attributeEdit(cib, node.slice(1), PREFLIGHT_ATTRIBUTE, text) ?? [];
  });

  const edited = applyEdits(cib, edits);
  assert.ok(edited.ok);
  return edited.cib;
}
