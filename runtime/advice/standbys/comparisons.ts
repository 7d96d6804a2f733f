// Compares the files of a service between the node where it is active and each standby. This file chooses the nodes and
// the files, and leaves out the storage that moves with the service. file-differences.ts compares the lists. See
// docs/operate/compare.md.
//
// A list has `entries`, and `extras` such as special files. A comparison has `limits` if it is incomplete. A difference
// is a `fault` if it may break a failover (docs/internals/comparison.md).

import type { Element } from "../../kernel/cib/element.ts";
import { given, groupBy } from "../../kernel/objects.ts";
import { configurationAt } from "../../model/cib/configuration.ts";
import type { Moment } from "../../model/cib/moment.ts";
import { baseId, type ConfiguredResource } from "../../model/cib/resources.ts";
import { findNodeState } from "../../model/cib/status-section.ts";
import { commandLine } from "../../model/command-line.ts";
import { prerequisitesOf } from "../../model/dependencies.ts";
import { FILE_PREFIX } from "../../model/files/parameters.ts";
import { cached, LocalData } from "../../model/records/preflight/local-data.ts";
import { couldSupply, isAnyWithin } from "../../model/records/preflight/suppliers.ts";
import type { SurveyedFile } from "../../model/records/preflight/survey.ts";
import {
  declaredPaths,
  isOnOneNode,
  isPromotable,
  presencesIn,
  targetsOn,
} from "../../model/records/preflight/targets.ts";
import { definitionOn, hasSurveys, preflightOf, primitivesById } from "../../model/records/preflight.ts";
import { MISSING_FILE } from "../../model/status/fault-codes.ts";
import type { Fault } from "../../model/status/readiness-schema.ts";
import type { Steps } from "../../model/steps.ts";
import { abridged, counted } from "../../model/values/wording.ts";
import { type FileDifference, type FileList, fileDifferences } from "./file-differences.ts";
import { compareIdentities } from "./identity-differences.ts";

const COMPARE_PATHS = "compare-paths";
export const COMPARE_ACCEPT = "compare-accept";
export const COMPARE_IGNORE = "compare-ignore";

/** The codes of faults, besides `MISSING_FILE`. */
export const DATA_OWNER = "data-owner";
export const OTHER_FILESYSTEM = "other-filesystem";

export const LATE_RENEWAL =
  "The nodes did not finish their checks in time, so the lists of files may be outdated. Try again in a minute.";

/** The most paths that one message names. */
const MAX_PATHS = 3;
/** Missing files below these directories are never assumed to come with a prerequisite, unless it mounts them. */
const SYSTEM_DIRECTORIES = ["/etc", "/usr"];

/** The comparison of one primitive between two nodes. */
export interface Comparison {
  readonly resource: string;
  /** The node where the primitive is active. */
  readonly active: string;
  readonly standby: string;
  /** How many files, directories, images and devices of the active node were compared. */
  readonly paths: number;
  readonly differences: readonly FileDifference[];
  /** Why the comparison is incomplete, in sentences. */
  readonly limits: readonly string[];
}

export class Comparisons {
  readonly #cib: Element;
  readonly #moment: Moment;
  readonly #nodes: readonly string[];
  readonly #isRenewalLate: boolean;
  readonly #data: LocalData;
  readonly #primitives: ReadonlyMap<string, ConfiguredResource>;
  readonly #presencesOn = cached((node) => presencesIn(findNodeState(this.#cib, node)));
  readonly #targetsOn = cached((node) => targetsOn(this.#cib, node, this.#moment));
  readonly #ofPrimitive = cached((id) => this.#compareNodes(id));

  /** `nodes`: those that are online. */
  constructor(cib: Element, moment: Moment, nodes: readonly string[], isRenewalLate = false) {
    this.#cib = cib;
    this.#moment = moment;
    this.#nodes = nodes;
    this.#isRenewalLate = isRenewalLate;
    this.#data = new LocalData(cib, moment);
    this.#primitives = primitivesById(configurationAt(cib, moment));
  }

  /** One comparison for each standby. There are none if the primitive is active nowhere, or lists no files there. */
  of(instance: string): readonly Comparison[] {
    return this.#ofPrimitive(baseId(instance));
  }

  *all(): Steps<Comparison[]> {
    const all: Comparison[] = [];
    if (!this.#nodes.some((node) => hasSurveys(this.#cib, node))) return all;

    for (const id of this.#primitives.keys()) {
      all.push(...this.of(id));
      yield;
    }
    return all;
  }

  /** Where it is promoted, or runs if it is not promotable. */
  activeNodes(resource: ConfiguredResource): string[] {
    const wanted = isPromotable(resource) ? "promoted" : "running";
    return this.#nodes.filter((node) => this.#presencesOn(node).get(resource.id) === wanted);
  }

  /** Whether some node lists the path, a file below it, or a directory above it. */
  covers(resource: ConfiguredResource, path: string): boolean {
    const listed = this.#nodes.flatMap((node) => pathsOf(this.#listOf(resource, node)));
    return isAnyWithin(listed, [path]) || isAnyWithin([path], listed);
  }

  /**
   * The active nodes whose files are known to work. A node on which the instance would not start again is left out,
   * unless that is true of all.
   */
  #workingNodes(resource: ConfiguredResource): string[] {
    const active = this.activeNodes(resource);
    const proven = active.filter((node) => {
      const { state, reason } = preflightOf(this.#cib, resource.id, node, this.#moment);
      return state === "unknown" || reason === undefined;
    });
    return proven.length > 0 ? proven : active;
  }

  #listOf(resource: ConfiguredResource, node: string): FileList | undefined {
    const files = this.#data.surveyOf(resource, node)?.files;
    return files && { ...files, node };
  }

  #compareNodes(id: string): Comparison[] {
    const resource = this.#primitives.get(id);
    if (resource === undefined) return [];

    // Among the instances of a clone, the most complete one is the reference.
    const present = ({ entries }: FileList): number => entries.filter(({ state }) => state === "present").length;
    const [active] = this.#workingNodes(resource)
      .flatMap((node) => this.#listOf(resource, node) ?? [])
      .sort((first, second) => present(second) - present(first));
    if (active === undefined) return [];
    // Each instance of a clone may have a disk of its own.
    if (active.entries.length === 0 && active.identities?.[0]?.kind === "device" && !isOnOneNode(resource)) return [];

    return this.#nodes
      .filter((node) => node !== active.node && this.#data.mayRun(resource, node))
      .map((standby) => ({ resource: id, active: active.node, standby, ...this.#compare(resource, active, standby) }));
  }

  /** Compares the list of the active node with that of the standby `node`, without the ignored and the moving files. */
  #compare(resource: ConfiguredResource, active: FileList, node: string) {
    const notCompared = (reason: string) => ({ paths: 0, differences: [], limits: [reason] });
    const targets = [active.node, node].map((name) => this.#targetsOn(name).get(resource.id));
    if (targets.some((target) => target?.isPaused)) return notCompared("Files are not examined during maintenance.");

    const standby = this.#listOf(resource, node);
    if (standby === undefined) return notCompared(`${node} has listed no files: it has yet to look, or has too many.`);

    const moving = [active, standby].flatMap((list) => this.#movingFiles(resource, list));
    const ignored = declaredPaths(resource, COMPARE_IGNORE);
    const skipped = [...ignored, ...moving.map(({ path }) => path)];
    const isCompared = ({ path }: SurveyedFile): boolean => !isAnyWithin([path], skipped);
    const compared = ({ entries, extras, ...list }: FileList): FileList => ({
      ...list,
      entries: entries.filter(isCompared),
      ...given({ extras: extras?.filter(isCompared) }),
    });
    const here = compared(active);
    const there = compared(standby);
    const identities = compareIdentities(here, there, this.#data.storageUse(resource, active.node, node));

    const limits = [...limitsOf(here, there), ...identities.limits];
    if (this.#isRenewalLate) limits.push(LATE_RENEWAL);
    // A configuration file that moves with the service is unreadable on the standby, which so cannot list the files
    // that it names. Their absence from that list is then no difference.
    const hidden = moving.find(({ kind }) => kind === "configuration");
    if (hidden !== undefined)
      limits.push(`${node} cannot see what ${hidden.path} refers to: it moves with the service.`);

    const [parameters, otherParameters] = targets.map((target) => JSON.stringify([...(target?.parameters ?? [])]));
    const differences = fileDifferences(here, there, {
      accepted: declaredPaths(resource, COMPARE_ACCEPT),
      declared: declaredPaths(resource, COMPARE_PATHS),
      isSymmetric: this.#workingNodes(resource).includes(node),
      mayUseOthers: hidden !== undefined || here.keyId !== there.keyId || parameters !== otherParameters,
    });
    // The cluster keeps its own files equal, and reports an edit by hand. A list may be older than their last change.
    const isOwned = (code: string, path: string) =>
      code !== "unreadable" && targets[0]?.parameters.has(FILE_PREFIX + path) === true;
    return {
      paths: here.entries.length + identities.count,
      differences: [
        ...identities.differences,
        ...differences.filter(({ code, path }) => (hidden === undefined || code !== "unused") && !isOwned(code, path)),
      ],
      limits,
    };
  }

  /**
   * The files that move with the service: those on a file system resource, and absent ones that a prerequisite could
   * bring along.
   */
  #movingFiles(resource: ConfiguredResource, { node, entries, extras = [] }: FileList): SurveyedFile[] {
    const mountPoints = this.#data.mountPointsOn(node);
    const suppliers = [...prerequisitesOf(this.#cib, resource.id)]
      .flatMap((id) => this.#primitives.get(id) ?? [])
      .filter((supplier) => !this.activeNodes(supplier).includes(node))
      .map((supplier) => definitionOn(this.#cib, supplier, node, this.#moment));

    return [...entries, ...extras].filter(({ path, realPath = path, kind, state, isDirectory }) => {
      if (kind === "damaged") return false;

      const paths = [path, realPath];
      if (isAnyWithin(paths, mountPoints)) return true;

      const isAbsent = state === "missing" || (state === "empty" && isDirectory);
      if (!isAbsent || isAnyWithin([realPath], SYSTEM_DIRECTORIES)) return false;
      return suppliers.some((supplier) => couldSupply(supplier, "file", paths));
    });
  }
}

function pathsOf(list: FileList | undefined): string[] {
  return [...(list?.entries ?? []), ...(list?.extras ?? [])].map(({ path }) => path);
}

function limitsOf(active: FileList, standby: FileList): string[] {
  const limits = [active, standby].flatMap(({ node, entries, extras, incomplete }) => {
    const files = [...entries, ...(extras ?? [])];
    const unknown = files.filter(({ state }) => state === "unknown").map(({ path }) => path);
    const unread = files.filter(({ isUnread }) => isUnread).map(({ path }) => path);
    return [
      ...(incomplete === undefined ? [] : [`The list of ${node} is incomplete. ${incomplete}`]),
      ...(unknown.length === 0 ? [] : [`${node} could not examine ${abridged(unknown, MAX_PATHS)}.`]),
      ...(unread.length === 0 ? [] : [`${node} has not read all of ${abridged(unread, MAX_PATHS)}.`]),
    ];
  });
  return active.keyId === standby.keyId
    ? limits
    : [...limits, "Contents are not compared: the nodes use different keys."];
}

/** Whether it is complete, and has found nothing but accepted differences. */
export function isEqual({ paths, differences, limits }: Comparison): boolean {
  return paths > 0 && limits.length === 0 && differences.every(({ severity }) => severity === "accepted");
}

/** One sentence for each resource and node. */
export function summariesOf(comparisons: readonly Comparison[], severity: FileDifference["severity"]) {
  return [...groupBy(comparisons, ({ resource }) => resource)].flatMap(([resource, group]) => {
    const differences = group.flatMap((pair) => pair.differences.filter((found) => found.severity === severity));
    return [...groupBy(differences, ({ node }) => node)].map(([node, ofNode]) => {
      const texts = [...new Set(ofNode.map(({ path, text }) => `${path} ${text}`))];
      const more = texts.length > MAX_PATHS ? [`and ${counted(texts.length - MAX_PATHS, "more file")}`] : [];
      return { resource, node, text: `${[...texts.slice(0, MAX_PATHS), ...more].join("; ")}.` };
    });
  });
}

function faultCodeOf({ code }: FileDifference): string {
  if (code === "user") return DATA_OWNER;
  return code === "device" ? OTHER_FILESYSTEM : MISSING_FILE;
}

export function fileFaults(comparisons: readonly Comparison[]): Required<Fault>[] {
  return [MISSING_FILE, DATA_OWNER, OTHER_FILESYSTEM].flatMap((code) => {
    const ofCode = comparisons.map((pair) => ({
      ...pair,
      differences: pair.differences.filter((found) => faultCodeOf(found) === code),
    }));
    return summariesOf(ofCode, "fault").map(({ resource, node, text }) => ({
      code,
      node,
      text: `${resource} may not work on ${node}: ${text}`,
      command: commandLine("compare", resource),
    }));
  });
}
