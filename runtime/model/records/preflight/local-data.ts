// Decides whether a service that moves between two nodes finds its data. It uses their surveys, in which each node
// lists the service's data paths and the storage that they lie on. The data bindings, commands and the readiness
// assessment share it. See docs/reference/service-path-rules.md.

import { Check } from "typebox/schema";
import type { Element } from "../../../kernel/cib/element.ts";
import { groupBy, isRecord, memoize } from "../../../kernel/objects.ts";
import { configurationAt } from "../../cib/configuration.ts";
import type { Moment } from "../../cib/moment.ts";
import { remoteNodes } from "../../cib/remote-nodes.ts";
import { agentOf, baseId, type ConfiguredResource } from "../../cib/resources.ts";
import { findNodeState } from "../../cib/status-section.ts";
import { commandLine } from "../../command-line.ts";
import { prerequisitesOf } from "../../dependencies.ts";
import { traitsOf } from "../../plugins/traits.ts";
import type { Steps } from "../../steps.ts";
import { abridged, plural } from "../../values/wording.ts";
import { definitionOn, hasSurveys, isChecked, preflightOf, primitivesById, recordedSurvey } from "../preflight.ts";
import { isAnyWithin, mountPointsOf } from "./suppliers.ts";
import { type DataLocation, type Survey, surveySchema } from "./survey.ts";
import { declaredPaths, hasMovingData, isOnOneNode, isPromotable, presencesIn, runnableOn } from "./targets.ts";

const LOCAL_PATHS = "local-paths";
/** The most paths that one message names. The others are named when these are dealt with. */
const MAX_PATHS = 8;

export interface DataRisk {
  /** `mount-not-tied`: the data is on a file system resource that does not precede the service on its node. */
  readonly code: "local-data" | "mount-not-tied" | "data-unknown";
  /** It ends with the command, if there is one. */
  readonly text: string;
  readonly command?: string;
}

/** What a service takes along from one node to another. */
export interface StorageUse {
  /** Its data paths on storage that moves or is shared. */
  readonly paths: readonly string[];
  /** Of the file system resources that it must run with, if it declares no data. */
  readonly mountPoints: readonly string[];
}

/**
 * Whether the data of a path reaches the next node. `moves`: a resource brings the storage along. A resource as the
 * value: that file system would bring it along, but no constraint ties the service to it.
 */
type Reach = DataLocation["storage"] | "moves" | ConfiguredResource;

export type JudgedPath = DataLocation & { readonly reach: Reach };
type DataPath = Pick<DataLocation, "path" | "realPath">;

/** Cached, because the coordinator reads each survey many times. */
const validated = memoize((survey: object): Survey[] => (Check(surveySchema, survey) ? [survey] : []));

export function cached<Value>(compute: (key: string) => Value): (key: string) => Value {
  const values = new Map<string, Value>();
  return (key) => {
    const value = values.get(key) ?? compute(key);
    values.set(key, value);
    return value;
  };
}

/** The path itself first, and without the root. */
function ancestorsOf(path: string): string[] {
  const end = path.lastIndexOf("/");
  return end <= 0 ? [path] : [path, ...ancestorsOf(path.slice(0, end))];
}

export class LocalData {
  readonly #cib: Element;
  readonly #moment: Moment;
  readonly #primitives: ReadonlyMap<string, ConfiguredResource>;
  readonly #fresh: ((id: string, node: string) => Survey | undefined) | undefined;
  readonly #runnableOn = cached((node) => runnableOn(this.#cib, node, this.#moment, "current"));
  readonly #mountsOn = cached((node) => this.#readMounts(node));
  #mounts: readonly ConfiguredResource[] | undefined;

  /** `fresh` has the surveys that are not in the CIB yet. */
  constructor(cib: Element, moment: Moment, fresh?: (id: string, node: string) => Survey | undefined) {
    this.#cib = cib;
    this.#moment = moment;
    this.#primitives = primitivesById(configurationAt(cib, moment));
    this.#fresh = fresh;
  }

  /** The risk of moving a primitive, or its promoted role, from `source` to `target`. */
  risk(instance: string, source: string, target: string): DataRisk | undefined {
    const resource = this.#primitives.get(baseId(instance));
    const isMove = source !== target && resource !== undefined && hasMovingData(resource, this.#cib);
    return isMove ? this.#riskOfMove(resource, source, target) : undefined;
  }

  /** The worst risk of a move to any of `nodes` that may run the resource. */
  worstRisk(resource: ConfiguredResource, source: string, nodes: readonly string[]): DataRisk | undefined {
    const risks = nodes.flatMap((target) => {
      const risk = this.risk(resource.id, source, target);
      return risk !== undefined && this.mayRun(resource, target) ? risk : [];
    });
    return risks.find(({ code }) => code !== "data-unknown") ?? risks[0];
  }

  /** The known risks of the services that run on these nodes, each with its node. */
  *faults(nodes: readonly string[], limit: number): Steps<(DataRisk & { readonly node: string })[]> {
    const faults = [];
    for (const node of nodes.filter((name) => hasSurveys(this.#cib, name))) {
      for (const [id, presence] of presencesIn(findNodeState(this.#cib, node))) {
        const resource = this.#primitives.get(id);
        if (resource === undefined || presence !== (isPromotable(resource) ? "promoted" : "running")) continue;
        if (faults.length >= limit || this.surveyOf(resource, node) === undefined) continue;

        const risk = this.worstRisk(resource, node, nodes);
        if (risk !== undefined && risk.code !== "data-unknown") faults.push({ ...risk, node });
        yield;
      }
    }
    return faults;
  }

  mayRun(resource: ConfiguredResource, node: string): boolean {
    const remote = remoteNodes(this.#cib).get(node);
    if (remote?.kind === "bundle" || (remote !== undefined && resource.meta.has("remote-node"))) return false;
    return this.#runnableOn(node)(resource);
  }

  /**
   * Whether the storage of one path would be on the next node of the resource, as far as this node can tell. The
   * nearest file system resource above the path decides: the data moves if the resource is tied to it. Without one, the
   * kind of storage that the survey has found decides.
   */
  reach(
    resource: ConfiguredResource,
    node: string,
    { path, realPath = path, mountPoint, storage }: DataLocation,
  ): Reach {
    // A mount further down hides those of resources.
    for (const above of ancestorsOf(realPath).filter(({ length }) => length >= mountPoint.length)) {
      const mounts = (this.#mountsOn(node).get(above) ?? [])
        .map(({ mount }) => mount)
        .filter(({ id }) => id !== resource.id);
      const [first] = mounts;
      if (first === undefined) continue;

      if (!isOnOneNode(first)) return above === mountPoint ? storage : "moves";
      return mounts.some((mount) => this.#missingTie(resource, mount) === undefined) ? "moves" : first;
    }
    return storage;
  }

  storageUse(resource: ConfiguredResource, source: string, target: string): StorageUse {
    if (!hasMovingData(resource, this.#cib)) return { paths: [], mountPoints: [] };

    const data = this.surveyOf(resource, source)?.data ?? [];
    const others = this.surveyOf(resource, target)?.data ?? [];
    const judged = this.judge(resource, source, target, data, others);
    const moving = judged.filter(({ reach }) => reach !== "local" && reach !== "unknown");

    const anchors = this.#anchors(resource).filter((anchor) => anchor !== resource);
    const tied = [...this.#mountsOn(source)].filter(([, mounts]) =>
      mounts.some(({ mount }) => anchors.includes(mount)),
    );
    const mountPoints = data.length > 0 || isPromotable(resource) ? [] : tied.map(([directory]) => directory);
    return { paths: moving.map(({ path }) => path), mountPoints };
  }

  /** The mount points of the file system resources on a node. */
  mountPointsOn(node: string): string[] {
    return [...this.#mountsOn(node).keys()];
  }

  surveyOf(resource: ConfiguredResource, node: string): Survey | undefined {
    const survey = this.#fresh?.(resource.id, node) ?? recordedSurvey(this.#cib, resource, node, this.#moment);
    return isRecord(survey) ? validated(survey)[0] : undefined;
  }

  /** The reach of the data paths `here` that `local-paths` does not excuse. `there`: what the target lists. */
  judge(
    resource: ConfiguredResource,
    source: string,
    target: string,
    here: Survey["data"],
    there: Survey["data"],
  ): JudgedPath[] {
    return here
      .filter((location) => !isDeclaredLocal(resource, location))
      .map((location) => ({ ...location, reach: this.#reachOfMove(resource, source, target, location, there) }));
  }

  /** What the resource's agent declares that it provides to others, such as a mount or a device. Else undefined. */
  #supplyOf(resource: ConfiguredResource) {
    return traitsOf(agentOf(resource), this.#cib).supplies;
  }

  /** The file system resources by their mount point. tmpfs and ramfs are left out, because they take no data along. */
  #readMounts(node: string) {
    this.#mounts ??= [...this.#primitives.values()].filter((resource) => this.#supplyOf(resource) === "mount");
    const mounts = this.#mounts.flatMap((mount) => {
      const definition = definitionOn(this.#cib, mount, node, this.#moment);
      const [written] = mountPointsOf(definition);
      if (written === undefined || [...definition.parameters.values()].some((value) => /^(tmp|ram)fs$/.test(value)))
        return [];
      return { mount, directory: this.surveyOf(mount, node)?.mountPoint ?? written.replace(/\/+$/, "") };
    });
    return groupBy(mounts, ({ directory }) => directory);
  }

  /** The resource, and those that it must run with. */
  #anchors(resource: ConfiguredResource): ConfiguredResource[] {
    const others = [...prerequisitesOf(this.#cib, resource.id, "anchors")];
    return [resource, ...others.flatMap((id) => this.#primitives.get(id) ?? [])];
  }

  /** The next command that is needed for the mount to start before the resource, on the same node. */
  #missingTie(resource: ConfiguredResource, mount: ConfiguredResource): string | undefined {
    const { id, parent } = resource;
    const anchors = new Set(this.#anchors(resource).filter(isOnOneNode));
    if (!this.#anchors(mount).some((anchor) => anchors.has(anchor)))
      return commandLine("constraint", "add", id, "with", mount.id);

    if ([...prerequisitesOf(this.#cib, id, "predecessors")].includes(mount.id)) return undefined;
    return parent !== undefined && parent.id === mount.parent?.id
      ? commandLine("resource", "group", parent.id, mount.id, "--before", id)
      : commandLine("constraint", "add", mount.id, "before", id);
  }

  /**
   * The reach of one path between two nodes. `others`: what the target has surveyed.
   *
   * Storage with the same identity on both nodes is shared. Otherwise the path is local if it is so on either node.
   * Local or unknown storage still counts as moving if a resource that the service runs with may bring it along.
   */
  #reachOfMove(
    resource: ConfiguredResource,
    source: string,
    target: string,
    here: DataLocation,
    others: Survey["data"],
  ): Reach {
    const there =
      others.find(({ path }) => path === here.path) ?? others.find(({ mountPoint }) => mountPoint === here.mountPoint);
    const reach = this.reach(resource, source, here);
    // The source alone decides if the path is on an untied mount, or if it moves and the target has not listed it.
    if (typeof reach !== "string" || (reach === "moves" && there?.path !== here.path)) return reach;
    if (here.identity !== undefined && here.identity === there?.identity) return "shared";

    // The target may lack a mount or a link.
    const isLocal = reach === "local" || (there !== undefined && this.reach(resource, target, there) === "local");
    if (!isLocal && reach !== "unknown") return reach;

    const [supply, ...supplied] = this.#anchors(resource).map((anchor) => this.#supplyOf(anchor));
    // Whoever has made a resource of a disk has meant it to be shared.
    if (!isLocal) return supply === "mount" || supplied.includes("device") ? "moves" : "unknown";

    // An agent without traits may have made the mount that only the source has, as of a ZFS pool.
    const isExtraMount = reach !== "moves" && there !== undefined && here.mountPoint.length > there.mountPoint.length;
    return isExtraMount && supplied.includes(undefined) ? "moves" : "local";
  }

  /**
   * The worst risk among the data paths that `local-paths` does not excuse: a file system that is not tied to the
   * service, then local storage, then storage of unknown kind, then a survey that is missing.
   */
  #riskOfMove(resource: ConfiguredResource, source: string, target: string): DataRisk | undefined {
    const { id } = resource;
    const declared = declaredPaths(resource, LOCAL_PATHS);
    const here = this.surveyOf(resource, source);
    const there = this.surveyOf(resource, target);
    if ((here ?? there) === undefined || declared.includes("/")) return undefined;

    const judged = this.judge(resource, source, target, here?.data ?? [], there?.data ?? []);
    for (const { path, reach } of judged) {
      if (typeof reach === "string") continue;
      const command = this.#missingTie(resource, reach) ?? "";
      const text = `${id} can start without its data: ${path} is on ${reach.id}, which need not run on its node first. Run: ${command}`;
      return { code: "mount-not-tied", text, command };
    }

    const local = judged.filter(({ reach }) => reach === "local");
    if (local.length > 0) {
      const others = there?.data ?? [];
      const isElsewhere =
        others.length > 0 && !others.some(({ path }) => here?.data.some((used) => used.path === path));
      const effect = isPromotable(resource) ? "" : `, so it does not fail over from ${source} to ${target}`;
      const cause = isElsewhere
        ? `${id} uses ${pathList(local)} on ${source}, but ${pathList(others)} on ${target}${effect}. Configure the same paths, on shared or replicated storage.`
        : `${id} would find empty or old data on ${target}, which does not share ${pathList(local)} with ${source}${effect}. Put ${plural(local.length, "it", "them")} on shared or replicated storage.`;
      // No alert is raised before the target has looked.
      const hasLooked = there !== undefined || isChecked(preflightOf(this.#cib, id, target, this.#moment));
      return {
        code: hasLooked ? "local-data" : "data-unknown",
        ...withDeclaration(resource, local, `${cause} If that is not needed`),
      };
    }

    const doubt = `It is unknown whether ${id} finds its data on ${target}`;
    const unknown = judged.filter(({ reach }) => reach === "unknown");
    if (unknown.length > 0) {
      const cause = `${doubt}: the storage of ${pathList(unknown)} may be local. If it is shared, or need not be`;
      return { code: "data-unknown", ...withDeclaration(resource, unknown, cause) };
    }

    // A promotable service gets no such doubt, because the reports of its agent tell more.
    const failure = here === undefined && there?.data.length ? "It has yet to look." : here?.failure;
    if (failure === undefined || isPromotable(resource)) return undefined;
    return { code: "data-unknown", text: `${doubt}, because ${source} has not listed it. ${failure}` };
  }
}

export function isDeclaredLocal(resource: ConfiguredResource, { path, realPath = path }: DataPath): boolean {
  return isAnyWithin([path, realPath], declaredPaths(resource, LOCAL_PATHS));
}

export function pathList(locations: readonly DataPath[]): string {
  const names = locations.map(({ path, realPath }) => (realPath === undefined ? path : `${path} (${realPath})`));
  return abridged(names, MAX_PATHS);
}

/** Completes a text that ends with a condition. */
export function withDeclaration(resource: ConfiguredResource, locations: readonly DataPath[], text: string) {
  const paths = [...declaredPaths(resource, LOCAL_PATHS), ...locations.slice(0, MAX_PATHS).map(({ path }) => path)];
  const command = commandLine("resource", "update", resource.id, "--meta", `${LOCAL_PATHS}=${paths.join(",")}`);
  return { text: `${text}, run: ${command}`, command };
}
