// Admits a change of files, by whatever command it comes. Their contents go to the disk of every member first, and the
// agent of each service checks them on one node, which then has its old files again.

import type { Element } from "../../kernel/cib/element.ts";
import type { RefusalCode } from "../../kernel/error-codes.ts";
import { MESSAGE_LIMITS } from "../../kernel/limits.ts";
import type { NodeId } from "../../kernel/membership/view.ts";
import type { ChangeOutcome } from "../../kernel/messages.ts";
import { configurationAt } from "../../model/cib/configuration.ts";
import type { Moment } from "../../model/cib/moment.ts";
import { findNodeState } from "../../model/cib/status-section.ts";
import { prerequisitesOf } from "../../model/dependencies.ts";
import { changedFiles, hasNodeParameters, ownedFiles, type ResourceFile } from "../../model/files/configured.ts";
import { isFileParameter, parameterOf } from "../../model/files/parameters.ts";
import { refusedFiles } from "../../model/files/rules.ts";
import { LocalData } from "../../model/records/preflight/local-data.ts";
import { isAnyWithin, qualified } from "../../model/records/preflight/suppliers.ts";
import { identityOf, presencesIn, startMeta, type Target, targetsOn } from "../../model/records/preflight/targets.ts";
import { definitionOn, primitivesById } from "../../model/records/preflight.ts";
import type { FileReplica } from "../../node/files/replica.ts";
import type { NodeHost } from "../../node/node-host.ts";
import { momentNow } from "../../os/time-zone.ts";

interface Member {
  readonly id: NodeId;
  readonly name: string;
}

export interface FileAdmissionDeps {
  readonly host: Pick<NodeHost, "standing" | "rpc" | "events">;
  readonly config: { readonly nodes: readonly Member[] };
  readonly contents: Pick<FileReplica, "read">;
}

interface Change {
  readonly before: Element;
  readonly after: Element;
  readonly moment: Moment;
}

/** A node on which a resource's new files can be tried. */
interface Site extends Member {
  readonly target: Target;
  readonly isRunning: boolean;
}

/** An operator waits, and a second node is asked only if the first cannot tell. */
const MAX_STANDBYS = 2;

const refusal = (code: RefusalCode, reason: string): ChangeOutcome => ({
  outcome: "refused",
  code,
  reason: reason.slice(0, MESSAGE_LIMITS.textCharacters),
});

function membersOf({ host, config }: FileAdmissionDeps): Member[] {
  return config.nodes.filter(({ id }) => host.rpc.members.includes(id));
}

/** These calls may take long, so a failed member is not awaited beyond its eviction. */
function whileMember<Result>({ host }: FileAdmissionDeps, id: NodeId, call: Promise<Result | undefined>) {
  return new Promise<Result | undefined>((resolve, reject) => {
    const stopListening = host.events.listen({ changed: () => host.rpc.members.includes(id) || resolve(undefined) });
    call.then(resolve, reject).finally(stopListening);
  });
}

/** A file would replace what a service writes itself, according to the nodes' surveys. */
function dataProblem(files: readonly ResourceFile[], members: readonly Member[], { before, moment }: Change) {
  const surveys = new LocalData(before, moment);
  for (const resource of primitivesById(configurationAt(before, moment)).values()) {
    const locations = members.flatMap(({ name }) => surveys.surveyOf(resource, name)?.data ?? []);
    const directories = locations.flatMap(({ path, realPath = path }) => [path, realPath]);
    const file = directories.length === 0 ? undefined : files.find(({ path }) => isAnyWithin([path], directories));
    if (file !== undefined) return `${file.resource} cannot own ${file.path}: it is among the data of ${resource.id}.`;
  }
  return undefined;
}

async function storageProblem(deps: FileAdmissionDeps, files: readonly ResourceFile[]): Promise<string | undefined> {
  for (const { path, digest } of files) {
    const [content] = await deps.contents.read([digest]);
    if (content === undefined)
      return `No member has this version of ${path}: it is from another cluster, or was replaced more than 30 days ago. Use "systole file set".`;
  }

  const { rpc } = deps.host;
  const digests = [...new Set(files.map(({ digest }) => digest))];
  const staging = membersOf(deps).map(async ({ id, name }) => {
    const response = await whileMember(deps, id, rpc.call(id, "stageFiles", { digests }));
    const { problem } = response ?? { problem: "It did not respond." };
    return problem === undefined || !rpc.members.includes(id) ? [] : `${name} has not stored the files. ${problem}`;
  });
  return (await Promise.all(staging)).flat().join(" ") || undefined;
}

/** Standbys first, and then one node that runs the service. Nothing is written in maintenance. */
function sitesFor(resource: string, members: readonly Member[], { before, after, moment }: Change): Site[] {
  const sites = members.flatMap((member) => {
    const target = targetsOn(after, member.name, moment).get(resource);
    const presence = presencesIn(findNodeState(before, member.name)).get(resource) ?? "stopped";
    const isUsable = target !== undefined && !target.isPaused && presence !== "unsettled";
    return isUsable ? { ...member, target, isRunning: presence !== "stopped" } : [];
  });
  const standbys = sites.filter(({ isRunning }) => !isRunning).slice(0, MAX_STANDBYS);
  return [...standbys, ...sites.filter(({ isRunning }) => isRunning).slice(0, 1)];
}

/**
 * Resolves with the service's objection, "accepted", or undefined if this node cannot tell. An objection counts only if
 * the present files pass, because the service may be broken there anyway, or is still being set up.
 */
async function tryOn(site: Site, deps: FileAdmissionDeps, { before, after, moment }: Change) {
  const { target, name, isRunning } = site;
  const primitives = primitivesById(configurationAt(after, moment));
  const suppliers = isRunning ? [] : [...prerequisitesOf(after, target.resource.id)];
  const absent = suppliers
    .flatMap((id) => primitives.get(id) ?? [])
    .map((one) => definitionOn(after, one, name, moment));

  const check = async (parameters: Iterable<[string, string]>) => {
    const call = { resource: identityOf(target), meta: startMeta(after, target.resource, name), isRunning };
    const trial = deps.host.rpc.call(site.id, "tryFiles", { ...call, parameters: Object.fromEntries(parameters) });
    const finding = await whileMember(deps, site.id, trial);
    return finding && qualified(finding, absent);
  };

  const result = await check(target.parameters);
  if (result?.state !== "not-ready") return result?.state === "ready" ? "accepted" : undefined;

  const presentFiles = ownedFiles(before).filter(({ resource }) => resource === target.resource.id);
  const others = [...target.parameters].filter(([parameter]) => !isFileParameter(parameter));
  const present = await check([...others, ...presentFiles.map(parameterOf)]);
  return present === undefined || present.state === "not-ready" ? undefined : { objection: result.reason };
}

async function trialProblem(resource: string, deps: FileAdmissionDeps, change: Change): Promise<string | undefined> {
  const members = membersOf(deps);
  const sites = sitesFor(resource, members, change);
  const isPaused = ({ name }: Member) =>
    targetsOn(change.after, name, change.moment).get(resource)?.isPaused === true &&
    (presencesIn(findNodeState(change.before, name)).get(resource) ?? "stopped") !== "stopped";
  if (sites.length === 0 && members.some(isPaused))
    return `The new files of ${resource} cannot be checked in maintenance. End it first, or add --force.`;

  for (const site of sites) {
    const verdict = await tryOn(site, deps, change);
    if (verdict === "accepted") return undefined;
    if (verdict !== undefined) return `${resource} refuses the new files on ${site.name}: ${verdict.objection}`;
  }
  return undefined;
}

/**
 * For a change whose result has files or credentials: the refusal, or undefined if it may go to the coordinator.
 * `force` skips the trial.
 */
export async function refuseFiles(
  deps: FileAdmissionDeps,
  { before, after }: Omit<Change, "moment">,
  { force, hasOlderNodes }: { readonly force: boolean; readonly hasOlderNodes: boolean },
): Promise<ChangeOutcome | undefined> {
  // The coordinator applies the same rules, but a trial writes before it is asked.
  const broken = refusedFiles(after);
  if (broken !== undefined) return refusal("protected", broken);

  // A node below `FEATURES.ownedFiles` would start the service without them.
  if (hasOlderNodes && !hasNodeParameters(before))
    return refusal("protected", "Files and credentials need release 0.5 on every node. Finish the upgrade first.");

  const files = changedFiles(before, after);
  if (files.length === 0) return undefined;
  if (deps.host.standing?.primary !== true) return refusal("no-quorum", "Files cannot be changed without quorum.");

  const change = { before, after, moment: momentNow() };
  const ofData = dataProblem(files, membersOf(deps), change);
  if (ofData !== undefined) return refusal("file-refused", ofData);
  const ofStorage = await storageProblem(deps, files);
  if (ofStorage !== undefined) return refusal("file-unstored", ofStorage);

  const resources = force ? [] : [...new Set(files.map(({ resource }) => resource))];
  const objection = (await Promise.all(resources.map((id) => trialProblem(id, deps, change)))).find(Boolean);
  return objection === undefined ? undefined : refusal("file-refused", objection);
}
