// Collects a report from the disk of a stopped node: its configuration, history, events and the tail of its log.

import { join } from "node:path";
import { HISTORY_ENTRIES } from "../../kernel/cib/history.ts";
import { snapshotOf } from "../../kernel/cib/log.ts";
import { loadConfig } from "../../node/config/config.ts";
import { KnownSecrets } from "../../node/diagnostics/known-secrets.ts";
import { collectNodeReport } from "../../node/diagnostics/node-report.ts";
import { Redactor } from "../../node/diagnostics/redactor.ts";
import { findEvents } from "../../node/events/event-history.ts";
import { realFiles } from "../../node/store/files.ts";
import { documentAt, historyOf } from "../../node/store/history.ts";
import { recover } from "../../node/store/recover.ts";
import { STORE_DIRECTORY } from "../../node/store/store.ts";
import { buildVersion } from "../../os/version.ts";
import {
  type AgentSources,
  bundledManifest,
  OcfAgents,
  redactArbiter,
  secretNames,
} from "../../plugin-host/describing.ts";
import { MAX_EVENTS } from "../../protocol/peer/events.ts";
import { checkupOffline } from "../diagnostics/doctor.ts";
import { ignoring } from "../errors.ts";
import { describeHistory, type ReportData, type ReportTime } from "./data.ts";

/** The package's unit. A node without a log file logs to its journal. */
const UNIT = "systole.service";

/**
 * `why` is the error of the connection attempt.
 * @throws SystoleError if the configuration file cannot be read.
 */
export async function collectFromDisk(file: string, why: Error, time: ReportTime): Promise<ReportData> {
  const config = loadConfig(file);
  const installed = new OcfAgents(config.agentFolders, {});
  const sources: AgentSources = { lookup: bundledManifest, installed: (agent) => installed.lookup(agent) };
  const stored = snapshotOf((await recover(join(config.stateDirectory, STORE_DIRECTORY), realFiles)).log);
  const { cib } = stored;

  const secrets = new KnownSecrets();
  secrets.track(stored);
  const redactor = new Redactor({ secretNames: (configuration) => secretNames(configuration, sources) }, secrets);
  const clean = await redactor.historyRedactor(cib);

  const history = historyOf({ stored, cib }, HISTORY_ENTRIES).map((change) => ({ ...change, why: clean(change.why) }));
  const at = async (number: number) => await redactor.redactCib(documentAt({ stored, cib }, number).element);

  const events = await findEvents(config.stateDirectory, { ...time, limit: MAX_EVENTS }, clean);
  const plugins = { shownArbiter: (setting: Parameters<typeof redactArbiter>[0]) => redactArbiter(setting, sources) };
  const about = { config, plugins, redactor, cib, plans: [], version: buildVersion(), unit: UNIT };

  return {
    cluster: config.cluster,
    takenEpochMs: Date.now(),
    cib: await redactor.redactCib(cib),
    history: await describeHistory(history, (number) => at(number).catch(ignoring("not-found"))),
    events,
    findings: (await checkupOffline(why, file)).findings,
    nodes: [{ node: config.self.name, files: await collectNodeReport(about) }],
    silent: config.nodes.map(({ name }) => name).filter((name) => name !== config.self.name),
  };
}
