// Admits a change of files, by whatever command it comes. Their contents go to the disk of every member first, and the
// agent of each service checks them on one node, which then has its old files again.

import type { Element } from "../../kernel/cib/element.ts";
import type { RefusalCode } from "../../kernel/error-codes.ts";
import { MESSAGE_LIMITS } from "../../kernel/limits.ts";
import type { NodeId } from "../../kernel/membership/view.ts";
import type { ChangeOutcome } from "../../kernel/messages.ts";
import { configurationAt } from "../../model/cib/configuration.ts";
import type { Moment } from "../../model/cib/moment.ts";
import { isConnected, remoteNodes } from "../../model/cib/remote-nodes.ts";
import { findNodeState } from "../../model/cib/status-section.ts";
import { prerequisitesOf } from "../../model/dependencies.ts";
import { changedFiles, hasNodeParameters, ownedFiles, type ResourceFile } from "../../model/files/configured.ts";
import { filesIn, isFileParameter, parameterOf } from "../../model/files/parameters.ts";
import { refusedFiles } from "../../model/files/rules.ts";
import { LocalData } from "../../model/records/preflight/local-data.ts";
import { isAnyWithin, qualified } from "../../model/records/preflight/suppliers.ts";
import { identityOf, presencesIn, startMeta, type Target, targetOn } from "../../model/records/preflight/targets.ts";
import { definitionOn, primitivesById } from "../../model/records/preflight.ts";
import type { FileReplica } from "../../node/files/replica.ts";
import type { NodeHost } from "../../node/node-host.ts";
import { whileMember } from "../../node/rpc/while-member.ts";
import { poll } from "../../os/poll.ts";
import { momentNow } from "../../os/time-zone.ts";
import { ownerOf } from "../../services/remote/node-state.ts";

interface Member {
  readonly id: NodeId;
  readonly name: string;
}

export interface FileAdmissionDeps {
  readonly host: Pick<NodeHost, "standing" | "rpc" | "events">;
  readonly config: { readonly nodes: readonly Member[] };
  readonly contents: Pick<FileReplica, "read" | "stageOn">;
}

interface AdmissionOptions {
  /** Skips the trial. */
  readonly force: boolean;
  readonly hasOlderNodes: boolean;
  /** The checks may take long, and an operator who interrupts them wants no change. */
  readonly isGone: (() => boolean) | undefined;
}

interface Change {
  readonly before: Element;
  readonly after: Element;
  readonly moment: Moment;
}

/** A node on which a resource's new files can be tried. A remote node has the id of its owner. */
interface Site extends Member {
  readonly isRemote?: boolean;
  readonly target: Target;
  readonly isRunning: boolean;
}

/** Of each kind, because an operator waits. A second node is asked only if the first cannot tell, or is lost. */
const MAX_ASKED = 2;
const VIEW_WAIT = { intervalMs: 20, timeoutMs: 10_000 };

const refusal = (code: RefusalCode, reason: string): ChangeOutcome => ({
  outcome: "refused",
  code,
  reason: reason.slice(0, MESSAGE_LIMITS.textCharacters),
});

const NO_QUORUM = refusal("no-quorum", "Files cannot be changed without quorum.");

/** Waits for a view that is forming, as after the eviction of a member that has not answered. */
async function hasQuorum({ host }: FileAdmissionDeps): Promise<boolean> {
  await poll(() => host.standing?.established === true, VIEW_WAIT);
  return host.standing?.primary === true;
}

function membersOf({ host, config }: FileAdmissionDeps): Member[] {
  return config.nodes.filter(({ id }) => host.rpc.members.includes(id));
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
  const digests = [...new Set(files.map(({ digest }) => digest))];
  const contents = await deps.contents.read(digests);
  const lost = files.find(({ digest }) => contents[digests.indexOf(digest)] === undefined);
  if (lost !== undefined)
    return `No member has this version of ${lost.path}: it is from another cluster, or was replaced more than 30 days ago. Use "systole file set".`;

  const staging = membersOf(deps).map(async ({ id, name }) => {
    const problem = await deps.contents.stageOn(id, digests);
    return problem === undefined ? [] : `${name} has not stored the files. ${problem}`;
  });
  return (await Promise.all(staging)).flat().join(" ") || undefined;
}

/** The members, and then the connected remote nodes, that may run the resource. A disabled one counts too. */
function placesOf(resource: string, members: readonly Member[], { before, after, moment }: Change): Site[] {
  const remotes = [...remoteNodes(before).values()].flatMap(({ name, kind }) => {
    const owner = kind !== "bundle" && isConnected(before, name) ? ownerOf(before, name) : undefined;
    return owner === undefined ? [] : { id: owner.member, name, isRemote: true };
  });

  return [...members, ...remotes].flatMap((node) => {
    const target = targetOn(after, resource, node.name, moment);
    const presence = presencesIn(findNodeState(before, node.name)).get(resource) ?? "stopped";
    return target === undefined || presence === "unsettled"
      ? []
      : { ...node, target, isRunning: presence !== "stopped" };
  });
}

/** The standbys, and then the nodes that run the service. Nothing is written in maintenance. */
function sitesAmong(places: readonly Site[]): [standbys: Site[], running: Site[]] {
  const hasPrivateFile = ({ target }: Site) =>
    filesIn(Object.fromEntries(target.parameters)).some((file) => file.isPrivate);
  const sites = places.filter(({ target }) => !target.isPaused);
  // A remote node gets a private file only with the service.
  const standbys = sites.filter((site) => !site.isRunning && !(site.isRemote && hasPrivateFile(site)));
  return [standbys, sites.filter(({ isRunning }) => isRunning)];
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
    const request = { ...call, parameters: Object.fromEntries(parameters), ...(site.isRemote && { remoteNode: name }) };
    await hasQuorum(deps);
    const trial = deps.host.rpc.call(site.id, "tryFiles", request);
    const finding = await whileMember(deps.host, site.id, trial);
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
  const places = placesOf(resource, membersOf(deps), change);
  const sites = sitesAmong(places);
  if (sites.flat().length === 0 && places.some(({ isRunning }) => isRunning))
    return `The new files of ${resource} cannot be checked in maintenance. End it first, or add --force.`;

  for (const candidates of sites)
    for (const site of candidates.slice(0, MAX_ASKED)) {
      const verdict = await tryOn(site, deps, change);
      if (verdict === "accepted") return undefined;
      if (verdict !== undefined) return `${resource} refuses the new files on ${site.name}: ${verdict.objection}`;
    }
  return undefined;
}

/** For a change whose result has files or credentials: the refusal, or undefined if it may go to the coordinator. */
export async function refuseFiles(
  deps: FileAdmissionDeps,
  { before, after }: Omit<Change, "moment">,
  { force, hasOlderNodes, isGone }: AdmissionOptions,
): Promise<ChangeOutcome | undefined> {
  // The coordinator applies the same rules, but a trial writes before it is asked.
  const broken = refusedFiles(after);
  if (broken !== undefined) return refusal("protected", broken);

  // A node below `FEATURES.ownedFiles` would start the service without them.
  if (hasOlderNodes && !hasNodeParameters(before))
    return refusal("protected", "Files and credentials need release 0.5 on every node. Finish the upgrade first.");

  const files = changedFiles(before, after);
  if (files.length === 0) return undefined;
  if (!(await hasQuorum(deps))) return NO_QUORUM;

  const change = { before, after, moment: momentNow() };
  const ofData = dataProblem(files, membersOf(deps), change);
  if (ofData !== undefined) return refusal("file-refused", ofData);
  const ofStorage = await storageProblem(deps, files);
  if (ofStorage !== undefined) return refusal("file-unstored", ofStorage);

  const resources = force ? [] : [...new Set(files.map(({ resource }) => resource))];
  const objection = (await Promise.all(resources.map((id) => trialProblem(id, deps, change)))).find(Boolean);
  if (objection !== undefined) return refusal("file-refused", objection);
  return isGone?.() ? refusal("file-refused", "The connection was closed during the check of the files.") : undefined;
}
