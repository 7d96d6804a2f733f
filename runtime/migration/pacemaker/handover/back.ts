// The return from Systole to Pacemaker on this node: the check before it, and the `Source` and `Target` (managers.ts)
// on which sequence.ts runs its steps. If the migration is undone before Systole has the services, Pacemaker's own
// configuration is still the right one, and nothing is converted.
//
// The journal (journal.ts) records the last step that is done: `done` for the return, and `forward.done` for the
// migration that it undoes. `lost` names the nodes that the operator has confirmed to be off.

import { existsSync, mkdirSync, readdirSync, renameSync, rmSync } from "node:fs";
import { join } from "node:path";
import { carriedState } from "../../../client/cib/carried-state.ts";
import { getSecret } from "../../../client/cluster/secrets.ts";
import { setMaintenance as maintenanceChange } from "../../../client/nodes/nodes.ts";
import { stopNode } from "../../../client/nodes/stop.ts";
import { pacemakerSecretFault, writePacemakerSecret } from "../../../client/pacemaker-secrets.ts";
import { readStatus } from "../../../client/read-status.ts";
import { formatXml, parseXml } from "../../../formats/xml.ts";
import { childNamed, type Element, element } from "../../../kernel/cib/element.ts";
import { given } from "../../../kernel/objects.ts";
import { syncDirectory } from "../../../os/atomic-file.ts";
import { refused } from "../../../os/errors.ts";
import { AGENT_DIRECTORIES } from "../../../os/paths.ts";
import { bootDirectory } from "../../../plugin-host/agent-operations.ts";
import { bundledFiles } from "../../../plugin-host/describing.ts";
import { writeOcfAgent } from "../../export/ocf-agent.ts";
import { convertBack } from "../convert/back.ts";
import { remoteNodeBackFindings } from "../convert/remote-nodes.ts";
import { membershipFindings } from "../convert/state.ts";
import { surveyedCib, surveyPacemaker } from "../source/survey.ts";
import { blocking, type CarriedSecret, type MigrationNote } from "../types.ts";
import { agentsById, copyAgentState } from "./agent-state.ts";
import {
  isInMaintenance,
  nodeNames,
  refuseBlocking,
  requireFrozen,
  resourceIds,
  snapshotFor,
} from "./configuration.ts";
import { hasReached, type Journal, type Snapshot } from "./journal.ts";
import type { Source, Target } from "./managers.ts";
import {
  awaitCib,
  CIB_DIRECTORY,
  idleCib,
  liveCib,
  PACEMAKER_DIRECTORY,
  pacemaker,
  requirePacemaker,
  runTool,
  setMaintenance,
} from "./pacemaker.ts";
import { pacemakerObstacles } from "./pacemaker-obstacles.ts";
import { disableUnits, enableUnits, isPacemakerRunning, startFindings, startPacemaker } from "./pacemaker-stack.ts";
import { survivors } from "./sequence.ts";
import { sightingsIn } from "./sightings.ts";
import { hasHold, type LocalNode, NODE_FILE } from "./systole.ts";
import { hasUnit, systemctl, until } from "./units.ts";

const RETIRED = "retired-";
const EXPORT_DIRECTORY = `${AGENT_DIRECTORIES[0]}/systole`;
/** An empty snapshot. */
const NOTHING: Snapshot = { bootId: "", digest: "", attributes: [], tickets: [], secrets: [] };

/**
 * Checks on this node that the cluster can return, and makes the journal of the return. `earlier` is the journal of the
 * migration.
 * @throws SystoleError `migration-blocked`
 */
export async function checkBack(
  local: LocalNode,
  earlier: Journal | undefined,
  lost: readonly string[],
): Promise<{ readonly journal: Journal; readonly findings: readonly MigrationNote[] }> {
  if (earlier === undefined && local.config !== undefined) {
    const text = `Nothing was changed: this node has not come from Pacemaker with "systole migrate". Move the cluster by hand: see docs/topics/migrate.md.`;
    throw refused("migration-blocked", text);
  }

  // Another node may have begun a migration that this one has not joined.
  const survey = earlier?.survey ?? (await surveyPacemaker());
  const { done = "checked", wasInMaintenance, snapshot, enabledUnits = [] } = earlier ?? {};
  requirePacemaker(done);
  const journal: Journal = {
    direction: "back",
    done: "checked",
    node: survey.node,
    nodes: nodeNames(surveyedCib(survey)),
    agreement: "",
    words: [],
    survey,
    enabledUnits,
    forward: { done, ...given({ wasInMaintenance, snapshot }) },
  };

  await reviveSystole(local, journal);
  const cib = await servicesCib(local, journal);
  const findings = [
    ...startFindings(survey.sbd.isRunning),
    ...(cib === undefined ? [] : await findingsOf(local, cib, journal, lost)),
  ];
  refuseBlocking(findings, "The cluster cannot return to Pacemaker yet. Nothing was changed.");
  return { journal, findings };
}

/**
 * Starts Systole again, if the migration had started it and the return has not taken its snapshot yet. While Pacemaker
 * is stopped, only Systole knows where the services and the other nodes are.
 */
export async function reviveSystole(local: LocalNode, { done, forward }: Journal): Promise<void> {
  if (hasReached(forward?.done ?? "checked", "started") && !hasReached(done, "frozen")) await local.start();
}

/** Systole's CIB, if it has the services. The migration loads them only when every node has released Pacemaker. */
async function servicesCib(local: LocalNode, { forward }: Journal): Promise<Element | undefined> {
  if (!hasReached(forward?.done ?? "checked", "released")) return undefined;
  const cib = await local.cib();
  return resourceIds(cib).length > 0 ? cib : undefined;
}

async function findingsOf(
  local: LocalNode,
  cib: Element,
  { survey }: Journal,
  lost: readonly string[],
): Promise<MigrationNote[]> {
  const { findings, agents, secrets } = convertBack(cib, survey);
  const missing = agents.filter(
    (agent) => !existsSync(join(EXPORT_DIRECTORY, agent)) && !bundledFiles("resource-agent").has(agent),
  );
  const other = await liveCib();
  const busy = "Pacemaker runs here, and has resources of its own. Stop it on all nodes.";

  return [
    ...findings,
    ...membershipFindings(cib, lost),
    ...remoteNodeBackFindings(cib),
    ...(await secretFindings(secrets, (name) => local.use((session) => getSecret(session, name)))),
    ...missing.map((agent) =>
      blocking(
        "agent-plugin",
        `The agent ${agent} is your own. Run "systole export ocf FILE ${EXPORT_DIRECTORY}" on each node.`,
      ),
    ),
    ...(other !== undefined && resourceIds(other).length > 0 ? [blocking("pacemaker-runs", busy)] : []),
  ];
}

export async function secretFindings(
  secrets: readonly CarriedSecret[],
  read: (name: string) => Promise<string>,
): Promise<MigrationNote[]> {
  const findings: MigrationNote[] = [];
  for (const name of new Set(secrets.map((secret) => secret.name))) {
    const fault = pacemakerSecretFault(await read(name));
    const text = `Pacemaker's files cannot hold the secret ${name}: ${fault}. Change it, or write its value in the parameter.`;
    if (fault !== undefined) findings.push(blocking("secret-value", text));
  }
  return findings;
}

export function systoleSource(local: LocalNode, journal: Journal, lost: readonly string[]): Source {
  const { node, survey, forward } = journal;
  return {
    name: local.name,
    publish: (position) => local.publish(position),
    positions: () => local.positions(),
    async isKeptInMaintenance() {
      const cib = await servicesCib(local, journal);
      if (cib !== undefined) return isInMaintenance(cib) && !hasHold(cib);
      return forward?.wasInMaintenance ?? isInMaintenance(await awaitCib());
    },
    async freeze() {
      if ((await servicesCib(local, journal)) === undefined) {
        const { bootId, attributes, tickets, sightings } = forward?.snapshot ?? NOTHING;
        return { ...NOTHING, bootId, attributes, tickets, ...given({ sightings }) };
      }

      await local.confirmOff(lost);
      await until("Systole has no quorum", async () => (await local.attempt(readStatus))?.quorum.primary === true);
      await local.use((session) => maintenanceChange(session, true).apply({ reason: "return to Pacemaker" }));
      const cib = await local.idleCib(lost);
      const conversion = convertBack(cib, survey);
      refuseBlocking(conversion.findings, "The cluster has changed since the check, and cannot return now.");
      for (const secret of conversion.secrets)
        await writePacemakerSecret(secret, await local.use((session) => getSecret(session, secret.name)));
      return snapshotFor(node, cib, conversion);
    },
    async confirmFrozen(snapshot) {
      if (snapshot.cibXml !== undefined && (await local.isRunning())) requireFrozen(local, await local.cib(), snapshot);
    },
    disable: () => disableUnits(["systole"]),
    async stop() {
      if (await local.isRunning()) await local.use((session) => stopNode(session));
      await until("Systole has not stopped", async () => !(await local.isRunning()));
      if (await hasUnit("systole")) await systemctl("stop", "systole");
    },
    async release() {
      if (local.config === undefined) return;
      // The services are Pacemaker's now, so a later node must not restore their start records.
      rmSync(bootDirectory(local.config, local.config.self.name), { recursive: true, force: true });

      const name = retiredName();
      retire(local.stateDirectory, join(local.stateDirectory, name));
      renameSync(NODE_FILE, `${NODE_FILE}.${name}`);
    },
  };
}

function retiredName(): string {
  return `${RETIRED}${new Date().toISOString().replace(/[-:]/g, "")}`;
}

/** Moves the files of a cluster manager to a directory where the manager does not read them. Nothing is deleted. */
function retire(directory: string, into: string): void {
  const entries = existsSync(directory) ? readdirSync(directory).filter((name) => !name.startsWith(RETIRED)) : [];
  if (entries.length === 0) return;

  mkdirSync(into, { mode: 0o700 });
  for (const name of entries) renameSync(join(directory, name), join(into, name));
  for (const changed of [into, directory]) syncDirectory(changed);
}

export function pacemakerTarget(local: LocalNode, journal: Journal, lost: readonly string[]): Target {
  const { survey, enabledUnits } = journal;
  const nodes = survivors(journal, lost);
  const hasQuorumDevice = /^\s*device\s*\{/m.test(survey.corosyncConf);
  const start = async (): Promise<void> => {
    // sbd needs the watchdog, which Systole may hold while it has the services. Pacemaker then starts without sbd, and
    // is restarted with it in the step `armed`.
    const isWatchdogFree = !(await local.isRunning()) || (await servicesCib(local, journal)) === undefined;
    await startPacemaker({ hasSbd: survey.sbd.isRunning && isWatchdogFree, hasQuorumDevice });
    await enableUnits(enabledUnits.filter((unit) => unit !== "sbd").toReversed());
  };

  return {
    ...pacemaker,
    async install() {
      const cib = await servicesCib(local, journal);
      if (cib === undefined || isPacemakerRunning()) return;
      // Set Pacemaker's old configuration aside. With it, Pacemaker would manage the services too.
      retire(CIB_DIRECTORY, join(PACEMAKER_DIRECTORY, `cib.${retiredName()}`));
    },
    start,
    arm: start,
    carry: (snapshot) => carry(local, { node: journal.node, nodes }, snapshot),
    async load({ cibXml }) {
      const configuration = cibXml === undefined ? undefined : childNamed(parseXml(cibXml), "configuration");
      if (configuration === undefined) return;
      await idleCib(nodes);
      // Not --replace: after that, Pacemaker 2.1.5 may hold an election while it probes the services.
      await runTool("cibadmin", ["--modify", "--scope", "configuration", "--xml-pipe"], {
        input: formatXml(configuration),
      });
    },
    async hasLoaded({ cibXml }) {
      const running = cibXml === undefined ? undefined : await liveCib();
      return running !== undefined && resourceIds(running).length > 0;
    },
    withdraw: async () => {},
    async maintenance(latest) {
      if (!isInMaintenance(await awaitCib())) return "none";
      return latest.wasInMaintenance || latest.isFinished ? "operator" : "handover";
    },
    obstacles: async () => pacemakerObstacles(await idleCib(nodes)),
    sightings: async () => sightingsIn(await idleCib(nodes)),
    async leaveMaintenance() {
      await setMaintenance(false);
      await idleCib(nodes);
    },
  };
}

async function carry(
  local: LocalNode,
  { node, nodes }: Pick<Journal, "node" | "nodes">,
  { cibXml, attributes, tickets }: Snapshot,
): Promise<void> {
  if (cibXml !== undefined) {
    const cib = parseXml(cibXml);
    const bundled = [...new Set(agentsById(cib).values())].filter((agent) => bundledFiles("resource-agent").has(agent));
    for (const agent of bundled)
      await writeOcfAgent({ node: process.execPath, overwrite: true }, agent, EXPORT_DIRECTORY);
    copyAgentState(cib, local.stateDirectory, "Pacemaker");
  }

  const known = carriedState(await idleCib(nodes)).tickets.map(({ id }) => id);
  for (const { name, value } of attributes) await runTool("attrd_updater", ["--name", name, `--update=${value}`]);

  const states = tickets
    .filter(({ id }) => !known.includes(id))
    .map(({ id, attributes }) => element("ticket_state", { ...attributes, id }));
  const status = formatXml(element("status", {}, [element("tickets", {}, states)]));
  if (states.length > 0) await runTool("cibadmin", ["--modify", "--scope", "status", "--xml-pipe"], { input: status });

  await until("Pacemaker has not recorded the attributes", async () => {
    const recorded = carriedState(await awaitCib()).attributes.filter((attribute) => attribute.node === node);
    return attributes.every(({ name }) => recorded.some((attribute) => attribute.name === name));
  });
}
