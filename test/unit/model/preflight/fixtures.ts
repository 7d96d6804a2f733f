// A cluster of two nodes with the surveys of its resource "db".

import { parseXml } from "../../../../runtime/formats/xml.ts";
import { configurationAt } from "../../../../runtime/model/cib/configuration.ts";
import { momentAt } from "../../../../runtime/model/cib/moment.ts";
import { LocalData } from "../../../../runtime/model/preflight/local-data.ts";
import type { DataLocation, Survey } from "../../../../runtime/model/preflight/survey.ts";
import { primitivesById } from "../../../../runtime/model/records/preflight.ts";

export const LOCAL: DataLocation = { path: "/srv/db/data", mountPoint: "/", storage: "local" };
export const MOMENT = momentAt(0);

export type Surveyed = DataLocation[] | Survey | undefined;

export function configured(resources: string, constraints = "") {
  const cib = parseXml(`<cib validate-with="pacemaker-3.9"><configuration><crm_config/>
    <nodes><node id="1" uname="n1"/><node id="2" uname="n2"/></nodes>
    <resources>${resources}</resources><constraints>${constraints}</constraints></configuration><status/></cib>`);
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
