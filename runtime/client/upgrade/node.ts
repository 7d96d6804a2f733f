// Finds whether the connected node would start with this release, and could manage its services again.

import Type from "typebox";
import { Check } from "typebox/schema";
import { childNamed, element } from "../../kernel/cib/element.ts";
import { readPluginLock } from "../../model/records/plugin-lock.ts";
import { recordedRules } from "../../model/records/quorum.ts";
import { tryParseJson } from "../../model/values/text.ts";
import { loadConfig, modeIn, type NodeConfig } from "../../node/config/config.ts";
import { checkNodeConfig } from "../../node/config/plugin-check.ts";
import { checkMachine } from "../../node/diagnostics/health-check.ts";
import { SystoleError } from "../../os/errors.ts";
import type { StatusReport } from "../../protocol/control/schema.ts";
import { problemsOf } from "../change/agent-check.ts";
import type { Connection } from "../connection.ts";
import { missingServices } from "../findings/programs.ts";
import { activeServices, isLeftOn } from "../left-running.ts";
import { CHECKUP_TIMEOUT_MS } from "../timeouts.ts";
import { blocker, type UpgradeFinding, unchecked, warning } from "./types.ts";

/** A part of node.json in a node's report. 0.2.0 has the two flags instead of the mode. */
const settingsSchema = Type.Object({
  arbiter: Type.Optional(Type.Unknown()),
  quorum: Type.Union([
    Type.Object({ mode: Type.String() }),
    Type.Object({ twoNode: Type.Boolean(), autoTieBreaker: Type.Boolean() }),
  ]),
});

export async function nodeFindings(
  connection: Connection,
  report: StatusReport,
  file: string,
): Promise<UpgradeFinding[]> {
  const findings = await missingAgents(connection, report);

  try {
    const config = loadConfig(file);
    if (config.self.name !== report.node.name || config.cluster !== report.cluster) {
      const text = `${file} is for node ${config.self.name} of cluster ${config.cluster}. Name the file of ${report.node.name} with --config.`;
      return [...findings, blocker("config-of-other-node", text)];
    }

    for (const { text, command } of await checkMachine(config, report.cib))
      findings.push(warning("machine", text, command));
    findings.push(...(await modeDifferences(connection, report, config)));
    await checkNodeConfig(config, readPluginLock(report.cib).plugins);
  } catch (error) {
    if (!(error instanceof SystoleError)) throw error;
    findings.push(blocker(error.code, error.message));
  }
  return findings;
}

async function missingAgents(connection: Connection, { cib, node }: StatusReport): Promise<UpgradeFinding[]> {
  const problems = await problemsOf(connection, childNamed(cib, "configuration") ?? element("configuration"));
  const active = activeServices(cib);
  return [...problems.filter(({ code }) => code === "plugin-missing"), ...missingServices(cib)]
    .filter(({ id = "" }) => isLeftOn(active, id, node.name))
    .map(({ code, id, text }) => blocker(code, `After a restart, this node could not monitor or stop ${id}. ${text}`));
}

/** Until the cluster has recorded its mode, a node that restarts counts the votes as its file says. */
async function modeDifferences(
  connection: Connection,
  { cib }: StatusReport,
  config: NodeConfig,
): Promise<UpgradeFinding[]> {
  if (recordedRules(cib) !== undefined) return [];

  const { nodes } = await connection.call("accounts", {}, { timeoutMs: CHECKUP_TIMEOUT_MS });
  const peers = nodes.filter(({ node }) => node !== config.self.name && config.nodes.some(({ name }) => name === node));
  return peers.flatMap(({ node, files }) => {
    const settings = tryParseJson(files?.find(({ name }) => name === "node.json")?.text ?? "");
    if (!Check(settingsSchema, settings))
      return unchecked("quorum-files-differ", `${node} has not told its quorum mode.`);

    const { arbiter, quorum } = settings;
    const tieMode = "mode" in quorum ? quorum.mode : modeIn(quorum, config.nodes);
    const mode = arbiter === undefined ? tieMode : "arbiter";
    if (mode === config.quorum.mode) return [];

    const text = `${config.file} has the quorum mode ${config.quorum.mode}, but ${node} uses ${mode}, so both sides of a split could get quorum. Correct "quorum" in the file that is wrong, and upgrade its node first.`;
    return blocker("quorum-files-differ", text);
  });
}
