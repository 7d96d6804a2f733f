// The migration from Pacemaker to Systole on this node: the check before it, and the `Source` and `Target`
// (managers.ts) on which sequence.ts runs its steps.
//
// The journal (journal.ts) records the last step that is done. `lost` names the nodes that the operator has confirmed
// to be off.

import { createHmac } from "node:crypto";
import { existsSync, mkdirSync } from "node:fs";
import { join } from "node:path";
import { agentDiagnostics } from "../../../client/change/agent-check.ts";
import { Change } from "../../../client/change/change.ts";
import { carriedState } from "../../../client/cib/carried-state.ts";
import { replaceConfiguration } from "../../../client/cib/document.ts";
import { setSecret } from "../../../client/cluster/secrets.ts";
import { setMaintenance as maintenanceChange, setTransientAttribute } from "../../../client/nodes/nodes.ts";
import { readPacemakerSecret } from "../../../client/pacemaker-secrets.ts";
import { readStatus } from "../../../client/read-status.ts";
import type { Session } from "../../../client/session.ts";
import { parseXml } from "../../../formats/xml.ts";
import { type Element, withAttributes } from "../../../kernel/cib/element.ts";
import { configurationOf } from "../../../kernel/cib/rebase.ts";
import { mapChildren } from "../../../model/cib/sections.ts";
import { propertyEdits } from "../../../model/edits/cluster.ts";
import { plan } from "../../../model/edits/plan.ts";
import { parseConfig } from "../../../node/config/config.ts";
import { keyFingerprint } from "../../../node/config/key.ts";
import { formatNodeFile } from "../../../node/config/node-file.ts";
import { STORE_DIRECTORY } from "../../../node/store/store.ts";
import { writeFileAtomic } from "../../../os/atomic-file.ts";
import { refused } from "../../../os/errors.ts";
import { DEFAULT_DIRECTORY } from "../../../os/paths.ts";
import type { ConfigFile } from "../../../protocol/config-schema.ts";
import { type CheckReport, checkMigration } from "../check/check.ts";
import { convertSurvey } from "../convert/convert.ts";
import { ticketStateEdits } from "../convert/state.ts";
import { refreshSurvey, surveyedCib, surveyPacemaker } from "../source/survey.ts";
import { blocking, type CarriedSecret, type Choices, type Conversion, type MigrationNote } from "../types.ts";
import { copyAgentState } from "./agent-state.ts";
import { clusterKey, KEY_FILE } from "./cluster-key.ts";
import {
  digestOf,
  isInMaintenance,
  nodeNames,
  refuseBlocking,
  requireFrozen,
  resourceIds,
  snapshotFor,
} from "./configuration.ts";
import type { Journal, Snapshot } from "./journal.ts";
import type { Source, Target } from "./managers.ts";
import { awaitCib, idleCib, liveCib, pacemaker, setMaintenance, storedCib } from "./pacemaker.ts";
import {
  disableUnits,
  enableUnits,
  STACK_UNITS,
  stopCorosync,
  stopFindings,
  stopPacemaker,
} from "./pacemaker-stack.ts";
import { sightingsIn } from "./sightings.ts";
import { HOLD_ID, hasHold, type LocalNode, NODE_FILE } from "./systole.ts";
import { systoleObstacles } from "./systole-obstacles.ts";
import { enabledAmong, until } from "./units.ts";

const NOT_BEGUN = "The cluster cannot be migrated yet. Nothing was changed.";

/**
 * Checks on this node that the cluster can be migrated, and makes the first journal. Changes nothing.
 * @throws SystoleError `migration-blocked`
 */
export async function checkForward(
  choices: Choices,
  { node, words }: { readonly node: string | undefined; readonly words: readonly string[] },
): Promise<{ readonly journal: Journal; readonly report: CheckReport }> {
  if (existsSync(NODE_FILE))
    throw refused(
      "file-exists",
      `${NODE_FILE} exists: this machine belongs to a Systole cluster. Nothing was changed.`,
    );

  const survey = await surveyPacemaker({ node });
  const conversion = await convertSurvey(survey, choices);
  const report = await checkMigration(survey, conversion);
  refuseBlocking([...report.findings, ...(await stopFindings())], NOT_BEGUN);
  const nodeFile = nodeFileOf(conversion);
  refuseBlocking(ownFindings(nodeFile, conversion.cib), NOT_BEGUN);

  const { cluster, nodes, quorum, transport, detectionTimeoutMs } = nodeFile;
  const key = clusterKey(survey.corosyncConf);
  const secrets = await secretsDigest(key, conversion.secrets);
  const shared = [
    keyFingerprint(key),
    secrets,
    cluster,
    nodes,
    quorum,
    transport,
    detectionTimeoutMs,
    conversion.mode,
    choices.stateless,
  ];
  const journal: Journal = {
    direction: "forward",
    done: "checked",
    node: survey.node,
    nodes: nodeNames(conversion.cib),
    agreement: digestOf(JSON.stringify(shared)),
    words: [...words],
    survey,
    enabledUnits: await enabledAmong(STACK_UNITS),
  };
  return { journal, report };
}

/**
 * A digest of this node's secrets, by which the nodes compare them: Pacemaker has a file on each node, but Systole has
 * one value for all. It is an HMAC, because the nodes announce the digest in which it is included.
 */
export async function secretsDigest(
  key: Uint8Array,
  secrets: readonly CarriedSecret[],
  directory?: string,
): Promise<string> {
  const values = await Promise.all(secrets.map((secret) => readPacemakerSecret(secret, directory)));
  return createHmac("sha256", key).update(JSON.stringify(values)).digest("hex");
}

function nodeFileOf({ nodeFile, findings }: Conversion): ConfigFile {
  refuseBlocking(findings, NOT_BEGUN);
  if (nodeFile === undefined) throw refused("migration-blocked", NOT_BEGUN);
  return nodeFile;
}

function ownFindings(nodeFile: ConfigFile, cib: Element): MigrationNote[] {
  const { stateDirectory } = parseConfig(formatNodeFile(nodeFile), NODE_FILE);
  const leftover = `An earlier Systole cluster has left its state in ${stateDirectory}. Move that away.`;
  const empty = `The cluster has no resource. Set up a new one with "systole cluster init".`;
  return [
    ...(existsSync(join(stateDirectory, STORE_DIRECTORY)) ? [blocking("state-exists", leftover)] : []),
    ...(resourceIds(cib).length === 0 ? [blocking("no-resources", empty)] : []),
  ];
}

export function pacemakerSource({ survey, node, nodes }: Journal, choices: Choices): Source {
  return {
    ...pacemaker,
    isKeptInMaintenance: async () => isInMaintenance(await awaitCib()),
    async freeze() {
      await setMaintenance(true);
      await idleCib(nodes);
      await until("Pacemaker has not saved its configuration", () => {
        const stored = storedCib();
        return stored !== undefined && isInMaintenance(stored);
      });

      const frozen = await refreshSurvey(survey);
      const conversion = await convertSurvey(frozen, choices);
      refuseBlocking(conversion.findings, "The cluster has changed since the check, and cannot be migrated now.");
      return snapshotFor(node, surveyedCib(frozen), conversion);
    },
    async confirmFrozen(snapshot) {
      // A Pacemaker that is starting or stopping does not answer.
      const cib = (await liveCib()) ?? storedCib();
      if (cib !== undefined) requireFrozen(pacemaker, cib, snapshot);
    },
    async disable() {
      if (choices.keepsCorosync) await enableUnits(["corosync"]);
      await disableUnits(choices.keepsCorosync ? ["pacemaker", "sbd"] : STACK_UNITS);
    },
    stop: stopPacemaker,
    release: async () => (choices.keepsCorosync ? undefined : stopCorosync()),
  };
}

export function systoleTarget(
  local: LocalNode,
  { survey, node }: Journal,
  choices: Choices,
  lost: readonly string[],
): Target {
  return {
    name: local.name,
    async publish(position) {
      await local.attempt(disableIdleFencing);
      await local.publish(position);
    },
    positions: () => local.positions(),
    withdraw: () => local.publish(undefined),
    async install() {
      if (existsSync(NODE_FILE)) return;
      const text = formatNodeFile(nodeFileOf(await convertSurvey(survey, choices)));
      const key = Buffer.from(clusterKey(survey.corosyncConf)).toString("hex");
      for (const directory of [DEFAULT_DIRECTORY, parseConfig(text, NODE_FILE).stateDirectory])
        mkdirSync(directory, { recursive: true, mode: 0o700 });
      if (!existsSync(KEY_FILE)) writeFileAtomic(KEY_FILE, `${key}\n`, { mode: 0o600, durable: true });
      writeFileAtomic(NODE_FILE, text, { mode: 0o600, durable: true });
    },
    start: () => local.start(),
    // Nothing to do: a node opens the watchdog when its configuration asks for that.
    arm: async () => {},
    async carry(snapshot) {
      await local.confirmOff(lost);
      await local.idleCib(lost);
      copyAgentState(cibOf(snapshot), local.stateDirectory, "Systole");
      await local.use(async (session) => {
        for (const { name, value } of snapshot.attributes) await setTransientAttribute(session, node, name, value);
        await carryTickets(session, snapshot);
      });
    },
    async load(snapshot, wasInMaintenance) {
      await local.confirmOff(lost);
      await local.idleCib(lost);
      await local.use((session) => load(session, snapshot, wasInMaintenance));
    },
    async hasLoaded(snapshot) {
      const running = await local.attempt(() => local.cib());
      const wanted = resourceIds(cibOf(snapshot));
      return running !== undefined && resourceIds(running).some((id) => wanted.includes(id));
    },
    async maintenance() {
      const cib = await local.cib();
      if (!isInMaintenance(cib)) return "none";
      return hasHold(cib) ? "handover" : "operator";
    },
    async obstacles() {
      await local.confirmOff(lost);
      return systoleObstacles(local, lost);
    },
    sightings: async () => sightingsIn(await local.cib()),
    async leaveMaintenance() {
      await local.use(async (session) =>
        (await maintenanceChange(session, false).apply({ reason: "migration" })).settled(),
      );
    },
  };
}

function cibOf({ cibXml = "<cib/>" }: Snapshot): Element {
  return parseXml(cibXml);
}

/**
 * Disables fencing while the new cluster has no resources. It has nothing to protect then, and no fence device, so a
 * node that reboots would wait for its fence for ever.
 */
async function disableIdleFencing(session: Session): Promise<void> {
  const { quorum, fencing } = await readStatus(session);
  if (!quorum.primary || !fencing.enabled) return;

  const edit = (cib: Element) =>
    resourceIds(cib).length === 0 ? propertyEdits(cib, "stonith-enabled", "false") : plan([], "");
  await new Change(session, { edit }).apply({ reason: "migration" });
}

async function carryTickets(session: Session, { tickets }: Snapshot): Promise<void> {
  const edit = (cib: Element) => {
    const known = carriedState(cib).tickets.map(({ id }) => id);
    const edits = ticketStateEdits(tickets.filter(({ id }) => !known.includes(id)));
    return { ...plan(edits, "Pacemaker's tickets are carried over."), confirmation: [] };
  };
  await new Change(session, { edit }).apply();
}

async function load(session: Session, snapshot: Snapshot, wasInMaintenance: boolean): Promise<void> {
  for (const secret of snapshot.secrets) {
    const found = await readPacemakerSecret(secret);
    if ("problem" in found)
      throw refused("migration-step", `The secret ${secret.name} cannot be carried over: ${found.problem}`);
    await setSecret(session, secret.name, found.secret);
  }

  const cib = wasInMaintenance ? cibOf(snapshot) : withHold(cibOf(snapshot));
  // Its services run already, so their unsafe settings are not new.
  const problems = await agentDiagnostics(session, configurationOf(cib));
  const force =
    problems.some(({ code }) => code === "unsafe-setting") && problems.every(({ severity }) => severity !== "error");
  await (await replaceConfiguration(session, cib, { source: "Pacemaker's CIB", force })).apply({ reason: "migration" });
}

/** Gives the `maintenance-mode` property the id `HOLD_ID`, which marks the maintenance as the migration's. */
function withHold(part: Element): Element {
  const isMode = part.name === "nvpair" && part.attributes["name"] === "maintenance-mode";
  if (isMode) return withAttributes(part, { id: HOLD_ID });

  // Ids are unique, so only the first is marked, even if sets with rules repeat the property. Resources are skipped.
  let isDone = part.name === "resources";
  return mapChildren(part, (child) => {
    const changed = isDone ? child : withHold(child);
    isDone ||= hasHold(changed);
    return changed;
  });
}
