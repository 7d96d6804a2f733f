// Checks a configuration against the available agents before it is applied. Otherwise a misspelt parameter would stop a
// resource, which could then start nowhere.

import { renamesOf } from "../../../sdk/parameters.ts";
import type { AgentMetadata } from "../../formats/agent-metadata.ts";
import { childNamed, childrenNamed, type Element } from "../../kernel/cib/element.ts";
import { REMOTE_AGENT, serviceNameProblem } from "../../model/agent-names.ts";
import { configurationAt } from "../../model/cib/configuration.ts";
import { idOf } from "../../model/cib/elements.ts";
import { agentOf, readResource } from "../../model/cib/resources.ts";
import {
  type Abilities,
  clonedIn,
  cloneMetaProblem,
  exclusiveProblem,
  promotablesIn,
  promotionProblem,
} from "../../model/clone-requirements.ts";
import { didYouMean } from "../../model/nearest.ts";
import { isFenceAgent, KINDS, referenceOf, SANDBOXED_KINDS, type SandboxedKind } from "../../model/plugin-kinds.ts";
import { type Diagnostic, Diagnostics, type Place } from "../../model/validate/diagnostic.ts";
import { type Found, foundNamed, surveyConfiguration } from "../../model/validate/structure.ts";
import { WATCHDOG, watchdogUse } from "../../model/watchdog.ts";
import { pacer } from "../../os/concurrency.ts";
import { momentNow } from "../../os/time-zone.ts";
import type { OcfName } from "../classes/installed-ocf-agents.ts";
import { REMOTE_METADATA } from "../classes/remote-agent.ts";
import type { PluginReference } from "../types.ts";
import { agentParameterProblem } from "./agent-schema.ts";
import { checkSelections } from "./alert-check.ts";
import { checkDeprecations } from "./deprecation-check.ts";
import { checkFenceAgents, type FenceAgentLookup } from "./fence-agent-check.ts";
import type { Manifest } from "./manifest.ts";
import { type CheckState, checkParameters, type DeclaredParameters, ownersOf } from "./parameter-check.ts";
import { missingParameters, parameterProblem } from "./parameters.ts";
import { needsPacemaker, replacementOf } from "./replacements.ts";
import { checkAlertSafety, checkResourceSafety, effectiveParameters, type SafetyCheck } from "./safety-check.ts";

/** Resolves to a plugin's manifest, or to the reason why there is none. */
export type Lookup = (reference: PluginReference) => Promise<Manifest | string>;

/** Looks each plugin up only once, however many resources use it. */
function caching(lookup: Lookup): Lookup {
  const found = new Map<string, ReturnType<Lookup>>();
  return (wanted) => {
    const key = `${wanted.kind} ${wanted.name}`;
    const manifest = found.get(key) ?? lookup(wanted);
    found.set(key, manifest);
    return manifest;
  };
}

/** A lookup that finds these manifests in place of the current plugins of their names, as for a planned update. */
export function preferring(candidates: readonly Manifest[], lookup: Lookup): Lookup {
  return async (wanted) =>
    candidates.find(({ kind, name }) => kind === wanted.kind && name === wanted.name) ?? lookup(wanted);
}

/** Resolves to an installed OCF agent's metadata, or to the reason why it cannot run. */
export type AgentLookup = (agent: OcfName) => Promise<AgentMetadata | string>;

/** Operations that every agent accepts, including those that Pacemaker configurations name. */
const OPERATIONS = ["start", "stop", "monitor", "validate-all", "meta-data", "notify", "reload", "reload-agent"];
/** The operations of promotion and migration. */
const OPTIONAL_OPERATIONS = ["promote", "demote", "migrate_to", "migrate_from"];

const OTHER_ENGINES = { docker: "Docker", rkt: "rkt" };

/**
 * Finds the container bundles (`<bundle>` in the CIB) that cannot run: those of another engine than Podman, those that
 * cannot be reached, and those whose agents are not installed.
 */
async function checkBundle(
  { element, place }: Found,
  installed: (agent: OcfName) => Promise<object | string>,
  problems: Diagnostics,
): Promise<void> {
  for (const [name, title] of Object.entries(OTHER_ENGINES)) {
    if (childNamed(element, name) === undefined) continue;
    const text = `Bundles run only with Podman, not with ${title}. Replace <${name}> by <podman>, which has the same attributes.`;
    problems.add("error", "not-done", place, text);
  }
  if (childNamed(element, "podman") === undefined) return;

  const network = childNamed(element, "network")?.attributes ?? {};
  const hasAddresses = network["ip-range-start"] !== undefined;
  if (childNamed(element, "primitive") !== undefined && !hasAddresses && network["control-port"] === undefined) {
    const text =
      "The members cannot reach the resource in this bundle. Give it ip-range-start or control-port (in TypeScript: firstAddress or controlPort).";
    problems.add("error", "missing-parameter", place, text);
  }

  for (const type of hasAddresses ? ["podman", "IPaddr2"] : ["podman"]) {
    const metadata = await installed({ provider: "heartbeat", type });
    if (typeof metadata === "string") problems.add("warning", "plugin-missing", place, metadata);
  }
}

/** Finds the agents, devices, parameters and operations of a <configuration> that cannot run, or are unsafe. */
export async function checkUse(
  configuration: Element,
  findPlugin: Lookup,
  installed: AgentLookup = async () => "It is not known which agents are installed here.",
  fenceAgents: FenceAgentLookup = async () => "It is not known which fence agents are installed here.",
  transport?: string,
  hasOlderNodes = false,
): Promise<Diagnostic[]> {
  const lookup = caching(findPlugin);
  const problems = new Diagnostics();
  const above = { parent: undefined, name: "cib", id: undefined };
  const survey = surveyConfiguration(configuration, above, new Diagnostics("errors"));
  const cib = { name: "cib", attributes: { "validate-with": "none" }, children: [configuration] };
  const pace = pacer();
  const checking = { survey, problems, pace, cib, hasOlderNodes };

  for (const found of foundNamed(survey, "bundle")) await checkBundle(found, installed, problems);
  for (const found of foundNamed(survey, "primitive")) {
    await pace();
    await checkPrimitive(found, cib, { lookup, installed, transport }, checking);
    await checkPromotion(found, cib, { lookup, installed }, checking);
  }
  await checkFenceAgents(cib, fenceAgents, checking);

  for (const found of foundNamed(survey, "alert")) {
    await pace();
    await checkAlert(found, lookup, checking);
  }

  return problems.list();
}

/** Of the parameters, only the values are checked. A node reports unknown and missing ones in its status. */
async function checkAlert(found: Found, lookup: Lookup, checking: CheckState & SafetyCheck): Promise<void> {
  const { element, place } = found;
  const name = KINDS.alert.usedBy(element);
  const manifest = name === undefined ? undefined : await lookup({ kind: "alert", name });
  if (typeof manifest === "string") checking.problems.add("warning", "plugin-missing", place, manifest);
  checkSelections(found, typeof manifest === "string" ? undefined : manifest, checking);
  if (typeof manifest !== "object") return;

  const recipients = childrenNamed(element, "recipient").flatMap((one) => checking.survey.byId.get(idOf(one)) ?? []);
  const owners = [found, ...recipients];
  const declared = usedPlugin("alert", manifest);
  const isOther = (parameter: string): boolean => !declared.names.includes(parameter);
  await checkParameters(found, owners, { ...declared, isOther, missing: () => [] }, checking);
  checkDeprecations(found, owners, manifest, checking);
  checkAlertSafety(found, manifest, checking);
}

/**
 * Checks one resource, as far as its kind of agent allows:
 *
 * - A plugin has an exact schema, so an invalid parameter or operation is an error.
 * - An installed OCF agent has only metadata, so its problems are warnings (`checkInstalled`).
 * - Of a system service, only the name is checked. Fence agents are checked in `checkFenceAgents`.
 * - An agent that is missing or unsupported here gives a warning.
 */
async function checkPrimitive(
  found: Found,
  cib: Element,
  {
    lookup,
    installed,
    transport,
  }: { readonly lookup: Lookup; readonly installed: AgentLookup; readonly transport: string | undefined },
  checking: CheckState & SafetyCheck,
): Promise<void> {
  const { survey, problems } = checking;
  const { element, place } = found;
  const resource = readResource(configurationAt(cib, momentNow()), element);
  const template = survey.byId.get(element.attributes["template"] ?? "")?.element;
  const withTemplate: Element = { ...element, attributes: { ...template?.attributes, ...element.attributes } };
  const agent = agentOf(resource);
  const owners = ownersOf(found, template, survey);

  if (agent === REMOTE_AGENT) return checkInstalled(found, owners, { agent, metadata: REMOTE_METADATA }, checking);
  const obstacle = needsPacemaker(withTemplate.attributes, transport);
  if (obstacle !== undefined) {
    problems.add("warning", "agent-unsupported", place, obstacle);
    return;
  }

  const kind = SANDBOXED_KINDS.find((one) => KINDS[one].usedBy(withTemplate) !== undefined);
  if (kind === undefined) {
    // The nodes implement it themselves.
    if (withTemplate.attributes["type"] === WATCHDOG) {
      checkWatchdog(found, cib, problems);
      return;
    }
    // See checkFenceAgents.
    if (withTemplate.attributes["class"] === "stonith" && isFenceAgent(withTemplate.attributes["type"] ?? "")) return;

    const { class: agentClass, provider, type = "" } = withTemplate.attributes;
    // Only each node knows which services it has.
    if (["systemd", "lsb", "service"].includes(agentClass ?? "")) {
      const nameProblem = serviceNameProblem(withTemplate.attributes);
      if (nameProblem !== undefined) problems.add("error", "service-name", place, nameProblem);
      return;
    }
    if (agentClass === "ocf" && provider !== undefined) {
      // The agent of a bundle's resource is in the image.
      if (place.parent?.name !== "bundle")
        await checkInstalled(found, owners, { agent, metadata: await installed({ provider, type }) }, checking);
      return;
    }

    // The type may be that of a fence device plugin, without its prefix.
    const mayBePlugin = agentClass === "stonith" && /^[a-z0-9-]+$/.test(type);
    const ours = mayBePlugin ? await lookup({ kind: "fence-device", name: type }) : "";
    const next = typeof ours === "string" ? undefined : `Write type="systole:${ours.name}".`;
    problems.add("warning", "agent-unsupported", place, foreignText(agent, next));
    return;
  }

  const name = KINDS[kind].usedBy(withTemplate) ?? "";
  const manifest = await lookup({ kind, name });
  if (typeof manifest === "string") {
    problems.add("warning", "plugin-missing", place, manifest);
    return;
  }

  await checkParameters(found, owners, usedPlugin(kind, manifest), checking);
  checkDeprecations(found, owners, manifest, checking);
  checkResourceSafety(found, manifest, checking);
  if (kind !== "resource-agent") return;
  for (const owner of owners) await checkOperations(owner, agent, checking);
  checkClone(found, cib, manifest, problems);
}

/**
 * Checks that the agent of a promotable clone can promote. The problem is a warning, so that a configuration that has
 * it stays valid. A change that introduces it is refused (`isBlocking`).
 */
async function checkPromotion(
  found: Found,
  cib: Element,
  { lookup, installed }: { readonly lookup: Lookup; readonly installed: AgentLookup },
  { survey, problems }: CheckState,
): Promise<void> {
  const { element, place } = found;
  const resource = promotablesIn(configurationAt(cib, momentNow())).get(element.attributes["id"] ?? "");
  if (resource === undefined) return;

  const { class: agentClass = "ocf", provider, type = "" } = resource.config.attributes;
  const plugin = KINDS["resource-agent"].usedBy(resource.config);
  let abilities: Abilities | undefined;
  if (plugin !== undefined) {
    const manifest = await lookup({ kind: "resource-agent", name: plugin });
    if (typeof manifest !== "string") abilities = manifest;
  } else if (agentClass === "ocf" && provider !== undefined && place.parent?.name !== "bundle") {
    const metadata = await installed({ provider, type });
    const operations = [element, survey.byId.get(element.attributes["template"] ?? "")?.element]
      .flatMap((owner) => childrenNamed(owner, "operations"))
      .flatMap((section) => (survey.byId.get(section.attributes["id-ref"] ?? "")?.element ?? section).children)
      .flatMap(({ attributes }) => attributes["name"] ?? []);
    if (typeof metadata !== "string") abilities = { actions: metadata.actions.map(({ name }) => name), operations };
  }

  const text = promotionProblem(resource.id, agentClass, abilities);
  if (text !== undefined) problems.add("warning", "not-promotable", place, text);
}

function checkWatchdog({ element, place }: Found, cib: Element, problems: Diagnostics): void {
  const objection = watchdogUse(cib, momentNow())?.objection;
  if (objection) problems.add("warning", "watchdog-unusable", place, `${objection.cause} ${objection.fix}`);
  for (const set of childrenNamed(element, "instance_attributes")) {
    for (const { attributes } of childrenNamed(set, "nvpair")) {
      const { name = "", id } = attributes;
      if (name === "disk" || name.startsWith("pcmk_")) continue;
      const where: Place = {
        parent: { parent: place, name: set.name, id: set.attributes["id"] },
        name: "nvpair",
        id,
      };
      problems.add("error", "unknown-parameter", where, `${WATCHDOG} has no parameter "${name}". It has disk.`);
    }
  }
}

/**
 * Checks a clone against what its agent requires or forbids. Missing meta attributes are only a warning, because a
 * configuration from before the agent declared them must still apply.
 */
function checkClone({ element, place }: Found, cib: Element, manifest: Manifest, problems: Diagnostics): void {
  const { cloneMeta, exclusive } = manifest;
  if (cloneMeta === undefined && exclusive === undefined) return;

  const cloned = clonedIn(configurationAt(cib, momentNow())).get(element.attributes["id"] ?? "");
  if (cloned === undefined) return;

  const lacking = cloneMetaProblem(cloned, cloneMeta);
  if (lacking !== undefined) problems.add("warning", "clone-meta", place, lacking);

  if (exclusive === undefined) return;
  const refusal = exclusiveProblem(cloned, exclusive, effectiveParameters(cib, cloned.primitive, manifest));
  if (refusal !== undefined) problems.add("error", "exclusive-cloned", place, refusal);
}

/**
 * Checks the use of an installed OCF agent. All problems are warnings: such agents may do without "required"
 * parameters, and ignore unknown ones.
 */
async function checkInstalled(
  found: Found,
  owners: readonly Found[],
  { agent, metadata }: { readonly agent: string; readonly metadata: AgentMetadata | string },
  checking: CheckState,
): Promise<void> {
  if (typeof metadata === "string") {
    checking.problems.add(
      "warning",
      "plugin-missing",
      found.place,
      `${metadata} ${replacementOf(agent) ?? ""}`.trimEnd(),
    );
    return;
  }

  const { parameters, actions } = metadata;
  // An agent without metadata cannot be checked.
  if (parameters.length === 0 && actions.length === 0) return;

  const used: DeclaredParameters = {
    reference: agent,
    severity: "warning",
    names: parameters.map(({ name }) => name),
    // Every script that uses the usual helpers knows these.
    isOther: (name) => name.startsWith("trace_") || name.startsWith("OCF_"),
    complaint: (name, value) => {
      const parameter = parameters.find((one) => one.name === name);
      return parameter && agentParameterProblem(parameter, value);
    },
    missing: (given) =>
      parameters.filter((one) => one.required && !one.default && !given.has(one.name)).map(({ name }) => name),
  };

  await checkParameters(found, owners, used, checking);
  const own = actions.map(({ name }) => name);
  for (const owner of owners) await checkOperations(owner, agent, checking, own);
}

function foreignText(agent: string, hint: string | undefined): string {
  const next = hint ?? replacementOf(agent) ?? '"systole plugin list" shows the available plugins.';
  const kind = agent.startsWith("stonith:") ? "fence device" : "agent";
  return `The ${kind} ${agent} cannot run here: there is no plugin for it. ${next}`;
}

function usedPlugin(kind: SandboxedKind, { name: own, parameters }: Manifest): DeclaredParameters {
  const renames = renamesOf(parameters);
  return {
    reference: referenceOf(kind, own),
    severity: "error",
    names: Object.keys(parameters.properties),
    canonical: (name) => renames.get(name) ?? name,
    isOther: (name) => kind === "fence-device" && (name.startsWith("pcmk_") || name === "priority"),
    complaint: (name, value) => parameterProblem(parameters, name, value),
    missing: (given) => missingParameters(parameters, given),
  };
}

/**
 * Reports the operations that the agent lacks. Each would fail at its first run, and the resource with it. `own` has
 * the actions of an installed agent.
 */
async function checkOperations(
  { element, place }: Found,
  agent: string,
  { problems, pace }: CheckState,
  own?: readonly string[],
): Promise<void> {
  const known = [...new Set([...OPERATIONS, ...OPTIONAL_OPERATIONS, ...(own ?? [])])];
  for (const section of childrenNamed(element, "operations")) {
    for (const operation of childrenNamed(section, "op")) {
      await pace();
      const { name = "", id } = operation.attributes;
      if (name === "" || known.includes(name)) continue;
      const where = { parent: { parent: place, name: "operations", id: section.attributes["id"] }, name: "op", id };
      const hint = problems.full ? "" : didYouMean(name, known) || ` There are ${known.join(", ")}.`;
      problems.add(
        own === undefined ? "error" : "warning",
        "unknown-operation",
        where,
        `${agent} has no operation "${name}".${hint}`,
      );
    }
  }
}
