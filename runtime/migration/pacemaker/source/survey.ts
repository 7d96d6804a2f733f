// Takes the survey of a migration: the CIB of the running Pacemaker cluster, and this machine's settings of Corosync
// and sbd. Changes nothing.

import { verifyCib } from "../../../client/cib/verify.ts";
import { parseXml, XmlError } from "../../../formats/xml.ts";
import type { Element } from "../../../kernel/cib/element.ts";
import { invalidData, SystoleError } from "../../../os/errors.ts";
import type { Survey } from "../types.ts";
import { runPacemakerTool } from "./pacemaker-tools.ts";
import { readSbdSettings } from "./sbd.ts";
import { surveySecrets } from "./secrets.ts";
import { readSettingsFile } from "./settings-file.ts";

const COROSYNC_CONF = "/etc/corosync/corosync.conf";

async function query(name: string, ...args: readonly string[]): Promise<string> {
  const { code, stdout, stderr } = await runPacemakerTool(name, args);
  if (code === 0) return stdout;
  const why = stderr.trim().split("\n")[0] || `exit code ${code}`;
  const text = `Pacemaker does not respond to ${name} (${why}). Run this as root, on a node where Pacemaker runs.`;
  throw new SystoleError("pacemaker-unreachable", text);
}

export function surveyedCib({ cibXml }: Pick<Survey, "cibXml">): Element {
  try {
    return parseXml(cibXml);
  } catch (error) {
    throw error instanceof XmlError ? invalidData(error.code, `Pacemaker's CIB, ${error.message}`) : error;
  }
}

/**
 * Takes the survey. `node` is the name of this machine in the cluster; by default Pacemaker is asked.
 * @throws SystoleError `pacemaker-unreachable`
 */
export async function surveyPacemaker(options: { readonly node?: string | undefined } = {}): Promise<Survey> {
  const cibXml = await query("cibadmin", "--query");
  const cib = surveyedCib({ cibXml });
  return {
    epochMs: Date.now(),
    node: options.node ?? (await query("crm_node", "--name")).trim(),
    cibXml,
    corosyncConf: readSettingsFile(COROSYNC_CONF),
    sbd: readSbdSettings(),
    secrets: await surveySecrets(cib),
    problems: await verifyCib(cib),
  };
}

/** Rereads only the CIB, for the tickets and attributes as they are when Pacemaker stops. */
export async function refreshSurvey(survey: Survey): Promise<Survey> {
  return { ...survey, cibXml: await query("cibadmin", "--query"), epochMs: Date.now() };
}
