// Derives the data binding of a service (../data-bindings.ts) from its previous one, from where it runs, and from the
// surveys in which the nodes list its data. local-data.ts judges the paths.
//
// The verdict on a node changes only on evidence, so it outlasts a stop, a ban and a reboot, during which the node
// lists nothing.

import { childNamed, type Element } from "../../../kernel/cib/element.ts";
import { given } from "../../../kernel/objects.ts";
import { configurationAt } from "../../cib/configuration.ts";
import { idOf } from "../../cib/elements.ts";
import type { Moment } from "../../cib/moment.ts";
import { remoteNodes } from "../../cib/remote-nodes.ts";
import { baseId, type ConfiguredResource } from "../../cib/resources.ts";
import { configSection } from "../../cib/sections.ts";
import { nodeStates } from "../../cib/status-section.ts";
import { allNodes } from "../../edits/plan.ts";
import { historiesOf } from "../../history/entries.ts";
import { compareText, isTrue } from "../../values/text.ts";
import { type DataBinding, recordedBindings } from "../data-bindings.ts";
import { hasSurveys, isChecked, preflightOf, primitivesById } from "../preflight.ts";
import { isVacant, rosterOf } from "../roster.ts";
import { isDeclaredLocal, type JudgedPath, LocalData } from "./local-data.ts";
import type { Survey } from "./survey.ts";
import { isPromotable, mayDeclareData, poolAround, presenceOf } from "./targets.ts";

type Data = Survey["data"];

export interface Verdict {
  readonly binding: DataBinding;
  /** The nodes that may lack the data, and have yet to list their own. */
  readonly unchecked: readonly string[];
  /** It runs on the node of the binding. */
  readonly isRunning: boolean;
  /** The service was found running on a node that is not known to have its data. */
  readonly isAstray: boolean;
}

export interface Occasion {
  /** The cluster is idle, so a copy that is astray is the only one, and stays. */
  readonly isSettled?: boolean;
  /** An unchecked node for which the cluster waits no longer. */
  readonly overdue?: string | undefined;
}

/** What one verdict is derived from. */
interface Case {
  readonly resource: ConfiguredResource;
  readonly previous: DataBinding;
  readonly isRunning: boolean;
  /** What each node lists now. A node that has not looked, or has failed to, is absent. */
  readonly listed: ReadonlyMap<string, Data>;
  /** What the node of the binding lists now. */
  readonly current: Data | undefined;
}

const isLocal = ({ reach }: JudgedPath): boolean => reach === "local";
const isShared = ({ reach }: JudgedPath): boolean => reach === "shared" || reach === "moves";
const isUntied = ({ reach }: JudgedPath): boolean => typeof reach !== "string";

export class BindingRule {
  readonly #cib: Element;
  readonly #moment: Moment;
  readonly #data: LocalData;
  readonly #nodes: readonly string[];
  readonly #online: readonly Element[];
  /** The members whose machine is being replaced. */
  readonly #vacant: readonly string[];

  constructor(cib: Element, moment: Moment) {
    this.#cib = cib;
    this.#moment = moment;
    this.#data = new LocalData(cib, moment);

    const names = allNodes(cib).map(({ name }) => name);
    this.#nodes = names.filter((name) => remoteNodes(cib).get(name)?.kind !== "bundle").sort(compareText);
    this.#online = onlineStates(cib);
    const roster = rosterOf(cib);
    this.#vacant = roster?.nodes.filter(({ id }) => isVacant(roster, id)).map(({ name }) => name) ?? [];
  }

  /** The ids of the services that run on a node which has listed data for them. */
  surveyed(): string[] {
    return this.#online.flatMap((state) => {
      const { uname = "" } = state.attributes;
      return (hasSurveys(this.#cib, uname) ? historiesOf(state) : []).flatMap((history) => {
        const id = bindingIdOf(this.#cib, idOf(history), this.#moment);
        const resource = id !== undefined && presenceOf(history)[1] === "running" ? this.#resourceOf(id) : undefined;
        return id !== undefined && resource && this.#data.surveyOf(resource, uname)?.data.length ? id : [];
      });
    });
  }

  /** Undefined if the resource cannot be bound, or neither runs nor has a record. */
  verdictOn(id: string, { isSettled = false, overdue }: Occasion = {}): Verdict | undefined {
    const resource = bindingIdOf(this.#cib, id, this.#moment) === id ? this.#resourceOf(id) : undefined;
    const host = resource && this.#soleHost(id);
    const recorded = recordedBindings(this.#cib).get(id) ?? (host === undefined ? undefined : startedOn(host));
    if (resource === undefined || recorded === undefined) return undefined;

    const listed = new Map(this.#online.flatMap(({ attributes: { uname = "" } }) => this.#listedBy(resource, uname)));
    const judge = (previous: DataBinding): Verdict => {
      const isGone = previous.lacking.includes(previous.node);
      const isSurveyed = !isGone && this.#data.surveyOf(resource, previous.node) !== undefined;
      const current = isSurveyed ? listed.get(previous.node) : undefined;
      return this.#judge({ resource, previous, listed, current, isRunning: host === previous.node }, overdue);
    };

    const verdict = judge(this.#withoutPast(recorded));
    const lacksData = host !== undefined && verdict.binding.lacking.includes(host);
    if (host === undefined || (host === recorded.node && !lacksData)) return verdict;

    // A copy that was started outside the cluster, as at a boot, may be about to be stopped as the second one.
    const isAstray = (lacksData || verdict.unchecked.includes(host)) && !isAccepted(recorded, host);
    if (isAstray && !isSettled) return { ...verdict, isAstray };

    const { node, lacking, paths } = verdict.binding;
    const left = this.#nodes.filter(
      (name) => name !== host && (lacking.includes(name) || (lacksData && name === node)),
    );
    return judge({ ...startedOn(host), lacking: left, paths });
  }

  #resourceOf(id: string): ConfiguredResource | undefined {
    return primitivesById(configurationAt(this.#cib, this.#moment)).get(baseId(id));
  }

  /** The node that runs the service, unless several do. */
  #soleHost(id: string): string | undefined {
    const [host, other] = this.#online.filter((state) => {
      const histories = childNamed(childNamed(state, "lrm"), "lrm_resources");
      const history = childNamed(histories, "lrm_resource", id) ?? childNamed(histories, "lrm_resource", `${id}:0`);
      return history !== undefined && presenceOf(history)[1] === "running";
    });
    return other === undefined ? host?.attributes["uname"] : undefined;
  }

  #listedBy(resource: ConfiguredResource, node: string): [string, Data][] {
    const survey = this.#data.surveyOf(resource, node);
    if (survey !== undefined) return survey.failure === undefined ? [[node, survey.data]] : [];
    return isChecked(preflightOf(this.#cib, resource.id, node, this.#moment)) ? [[node, []]] : [];
  }

  /** Drops the acceptance of a move that was cleared, and marks a machine that has left with the data. */
  #withoutPast({ accepted, ...binding }: DataBinding): DataBinding {
    const { node, lacking, paths, data = [] } = binding;
    const move = accepted && childNamed(configSection(this.#cib, "constraints"), "rsc_location", accepted.constraint);
    const hasLeft = !lacking.includes(node) && (!this.#nodes.includes(node) || this.#vacant.includes(node));
    return {
      ...binding,
      ...(hasLeft && { lacking: [...lacking, node], paths: paths.length > 0 ? paths : data }),
      ...(move && { accepted }),
    };
  }

  #judge(facts: Case, overdue: string | undefined): Verdict {
    const { resource, previous, listed, current, isRunning } = facts;
    const { node, accepted } = previous;
    const isLive = isRunning && current !== undefined;
    const data = isLive ? current : previous.data;
    const local = data && this.#data.judge(resource, node, node, anonymous(data), []).filter(isLocal);

    const targets = this.#nodes.filter((name) => name !== node).concat(previous.lacking.includes(node) ? node : []);
    const kept = previous.paths.filter((path) => !isDeclaredLocal(resource, path));
    const missing = new Map(
      targets.map((target) => {
        const there = listed.get(target);
        const found = there && this.#missingOn(target, there, facts);
        return [target, found ?? (previous.lacking.includes(target) ? kept : target === overdue ? local : undefined)];
      }),
    );

    const lacking = targets.filter((target) => missing.get(target)?.length);
    const differs = (target: string): boolean => {
      const there = isLive ? listed.get(target) : undefined;
      return there === undefined ? previous.differing.includes(target) : this.#isAllShared(resource, target, there);
    };
    const paths = new Map(
      lacking.flatMap((target) => missing.get(target) ?? []).map(({ path, realPath }) => [path, realPath]),
    );
    const binding = {
      node,
      ...given({ data }),
      lacking,
      differing: lacking.filter(differs),
      paths: [...paths].map(([path, realPath]) => ({ path, ...given({ realPath }) })),
      ...given({ accepted }),
    };
    const unchecked = local?.length === 0 ? [] : targets.filter((target) => missing.get(target) === undefined);
    return { binding, unchecked, isRunning, isAstray: false };
  }

  /** The data that a node lacks, by what it lists. Undefined if that tells nothing new. */
  #missingOn(target: string, there: Data, facts: Case): JudgedPath[] | undefined {
    const { resource, previous, listed, current, isRunning } = facts;
    const judge = (data: Data, source = previous.node) => this.#data.judge(resource, source, target, data, there);
    const hasLacked = previous.lacking.includes(target);
    // A file system shares nothing until the service is tied to it.
    const isMissing = (path: JudgedPath): boolean => isLocal(path) || (hasLacked && isUntied(path));
    if (isRunning && current !== undefined) return judge(current).filter(isMissing);

    if (previous.data === undefined) {
      if (hasLacked && there.length === 0) return undefined;
      // The service has run before its node could list the data. What a standby lists stands in for that.
      const [source, data] = [...listed].find(([name, { length }]) => name !== target && length > 0) ?? [];
      return judge(data ?? anonymous(there), source ?? target).filter(isMissing);
    }

    // The recorded list cannot show that the data was moved to shared storage since, so the nodes that are left do.
    const hasBecomeShared =
      !previous.differing.includes(target) &&
      this.#isAllShared(resource, target, there) &&
      judge(current ?? []).every(isShared);
    // On one kernel, another disk may get the recorded identity after a reboot or a replacement. So it clears no node.
    const recorded = hasLacked ? anonymous(previous.data) : previous.data;
    return hasBecomeShared ? [] : judge(recorded).filter(isMissing);
  }

  #isAllShared(resource: ConfiguredResource, node: string, data: Data): boolean {
    return data.length > 0 && this.#data.judge(resource, node, node, anonymous(data), []).every(isShared);
  }
}

/** Only these count. Without fencing, a lost node keeps its last history and surveys in the status. */
export function onlineStates(cib: Element): Element[] {
  return nodeStates(cib).filter(({ attributes }) => isTrue(attributes["in_ccm"]));
}

function startedOn(node: string): DataBinding {
  return { node, lacking: [], differing: [], paths: [] };
}

/** Without the identities, by which a node's storage would count as shared with itself. */
function anonymous(data: Data): Data {
  return data.map(({ identity: _, ...location }) => location);
}

export function isAccepted({ accepted }: DataBinding, node: string): boolean {
  return accepted !== undefined && (accepted.to ?? node) === node;
}

/**
 * The id under which an instance is bound. Undefined if it has no data that would have to move, or is promotable: each
 * node runs a copy of that.
 */
export function bindingIdOf(cib: Element, instance: string, moment: Moment): string | undefined {
  const resource = primitivesById(configurationAt(cib, moment)).get(baseId(instance));
  if (resource === undefined || isPromotable(resource) || !mayDeclareData(resource, cib)) return undefined;
  return poolAround(resource)?.unique ? instance : resource.id;
}
