// Renders the XML metadata of an exported OCF agent. The DOCTYPE extends the old DTD, so that older validators accept
// the attributes of version 1.1. Source: OCF Resource Agent API 1.1; ra-api-1.dtd.

import { escapeXml } from "../../formats/xml.ts";
import { isRequiredByName } from "../../model/records/renamed-parameters.ts";
import type { ParameterDescription } from "../../plugin-host/contracts.ts";
import type { Manifest } from "../../plugin-host/manifests.ts";
import { describeParameters } from "../../plugin-host/manifests.ts";

const DOCUMENT_TYPE = `<!DOCTYPE resource-agent SYSTEM "ra-api-1.dtd" [
 <!ATTLIST parameter unique-group CDATA #IMPLIED reloadable (1|0) #IMPLIED>
 <!ATTLIST action name CDATA #REQUIRED> ]>`;
const DEFAULT_TIMEOUT = "20s";
/** The OCF actions that each plugin function enables. */
const ACTIONS: Readonly<Record<string, readonly string[]>> = {
  "promotion.promote": ["promote", "demote"],
  "migration.to": ["migrate_to", "migrate_from"],
  notify: ["notify"],
};

export function metadataText(manifest: Manifest): string {
  const { name, summary, functions, timeouts, reloadable } = manifest;
  const about = escapeXml(summary);
  const more = Object.entries(ACTIONS).flatMap(([needed, actions]) => (functions.includes(needed) ? actions : []));
  if (reloadable !== undefined) more.push("reload-agent");

  const action = (verb: string, extra = ""): string =>
    `    <action name="${verb}" timeout="${escapeXml(timeouts[verb] ?? DEFAULT_TIMEOUT)}"${extra}/>`;
  const parameters = describeParameters(manifest.parameters).map((parameter, _, all) =>
    parameterText(
      { ...parameter, required: isRequiredByName(parameter, all) },
      reloadable?.includes(parameter.renamedTo ?? parameter.name) === true,
    ),
  );

  return `<?xml version="1.0"?>
${DOCUMENT_TYPE}
<resource-agent name="${escapeXml(name)}">
  <version>1.1</version>
  <longdesc lang="en">${about}</longdesc>
  <shortdesc lang="en">${about}</shortdesc>
  <parameters>
${parameters.join("\n")}
  </parameters>
  <actions>
${["start", "stop", ...more, "meta-data", "validate-all"].map((one) => action(one)).join("\n")}
${action("monitor", ' interval="10s" depth="0"')}
  </actions>
</resource-agent>
`;
}

function deprecationText({ renamedTo, deprecated }: ParameterDescription): string {
  if (renamedTo !== undefined)
    return `\n      <deprecated><replaced-with name="${escapeXml(renamedTo)}"/></deprecated>`;
  return deprecated === undefined
    ? ""
    : `\n      <deprecated><desc lang="en">${escapeXml(deprecated)}</desc></deprecated>`;
}

function parameterText(parameter: ParameterDescription, isReloadable: boolean): string {
  const { name, description, type, required, default: preset } = parameter;
  const kind = type === "integer" || type === "boolean" ? type : "string";
  const text = escapeXml(description);
  return `    <parameter name="${escapeXml(name)}" unique="0" required="${required ? "1" : "0"}"${isReloadable ? ' reloadable="1"' : ""}>${deprecationText(parameter)}
      <longdesc lang="en">${text}</longdesc>
      <shortdesc lang="en">${text}</shortdesc>
      <content type="${kind}"${preset === undefined ? "" : ` default="${escapeXml(preset)}"`}/>
    </parameter>`;
}
