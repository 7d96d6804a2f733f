// Converts the CIB of a running Systole cluster to what Pacemaker needs to take it back.

import { carriedState } from "../../../client/cib/carried-state.ts";
import { childrenNamed, type Element, withChildren } from "../../../kernel/cib/element.ts";
import { aclEntries } from "../../../model/acl/tag-role.ts";
import { propertiesOf } from "../../../model/cib/properties.ts";
import { primitivesIn } from "../../../model/cib/resources.ts";
import { configSection } from "../../../model/cib/sections.ts";
import { commandLine } from "../../../model/command-line.ts";
import { hasNodeParameters } from "../../../model/files/configured.ts";
import { KINDS } from "../../../model/plugin-kinds.ts";
import { RECORD_PREFIX } from "../../../model/records/safety-state.ts";
import { WATCHDOG, watchdogUse } from "../../../model/watchdog.ts";
import { configuredPrimitives, isFenceDevice } from "../source/primitives.ts";
import { surveyedCib } from "../source/survey.ts";
import { type BackConversion, blocking, difference, note, type Survey } from "../types.ts";
import { Draft } from "./draft.ts";
import { convertSecretsBack } from "./secrets.ts";
import { clusterNodes } from "./state.ts";
import { isSbdDevice, propertyText, WATCHDOG_TIMEOUT } from "./watchdog.ts";

/**
 * Whether this is one of the `systole-*` records that only Systole reads. The shared records of resources are not,
 * because exported agents still read them.
 */
function isOwnRecord({ name, attributes }: Element): boolean {
  const pairName = attributes["name"] ?? "";
  return name === "nvpair" && pairName.startsWith("systole-") && !pairName.startsWith(RECORD_PREFIX);
}

function dropOwnRecords(draft: Draft): void {
  const isOwnSet = ({ name, attributes, children }: Element): boolean =>
    /_(attributes|set)$/.test(name) && children.length === 0 && attributes["id"]?.startsWith("systole-") === true;
  draft.rewrite((part) => (isOwnRecord(part) || isOwnSet(part) ? undefined : part));
}

/**
 * Replaces Systole's watchdog devices by the sbd devices of `before`, Pacemaker's original CIB, and restores its
 * properties. A device that the migration added is dropped: for diskless fencing, Pacemaker needs only the property.
 */
function restoreSbd(draft: Draft, before: Element): void {
  const hadWatchdog = watchdogUse(draft.cib, draft.moment) !== undefined;
  const originals = primitivesIn(configSection(before, "resources")).filter(isSbdDevice);
  const dropped = new Set<string | undefined>();
  draft.rewrite((part) => {
    const { id, type, rsc } = part.attributes;
    if (part.name === "rsc_location" && dropped.has(rsc ?? "")) return undefined;
    if (part.name !== "primitive" || type !== WATCHDOG) return part;
    const original = originals.find(({ attributes }) => attributes["id"] === id);
    if (original === undefined) dropped.add(id);
    return original;
  });
  if (!hadWatchdog) return;

  const former = propertiesOf(before, draft.moment);
  draft.setProperty(WATCHDOG_TIMEOUT, propertyText(former, WATCHDOG_TIMEOUT));
  if (former.noQuorumPolicy === "ignore") draft.setProperty("no-quorum-policy", "ignore");
  if (former.fencingEnabled && (former.watchdogsFence || originals.length > 0)) {
    draft.report(note("sbd", "Pacemaker fences by sbd again, with the settings that it had."));
    return;
  }

  const hasDevice = configuredPrimitives(draft.cib).some(isFenceDevice);
  if (!hasDevice) draft.setProperty("stonith-enabled", "false");
  const rest = hasDevice ? "Only the other fence devices remain." : "Fencing is disabled again.";
  draft.report(difference("watchdog-dropped", `Pacemaker was not set up for watchdog fencing. ${rest}`));
}

function checkPlugins(draft: Draft): void {
  for (const { id, config } of configuredPrimitives(draft.cib)) {
    const device = KINDS["fence-device"].usedBy(config);
    if (device === undefined) continue;
    const text = `The fence device ${id} is a plugin of Systole. Install it as a fence agent on each node with "systole export fence ${device} /usr/sbin", and replace ${id} by a device of that agent.`;
    draft.report(blocking("device-plugin", text));
  }
  for (const alert of childrenNamed(configSection(draft.cib, "alerts"), "alert")) {
    const text = `The alert ${alert.attributes["id"]} is a plugin of Systole. Replace it by a program, or delete it.`;
    if (KINDS.alert.usedBy(alert) !== undefined) draft.report(blocking("alert-plugin", text));
  }
}

function checkFiles(draft: Draft): void {
  const text = `Pacemaker keeps no files and passes no credentials. Run "systole file delete" for each file, which leaves it on the disks, and remove the parameters credential:NAME.`;
  if (hasNodeParameters(draft.cib)) draft.report(blocking("owned-files", text));
}

function checkTagRoles(draft: Draft): void {
  for (const { name, tags } of aclEntries(draft.cib)) {
    for (const tag of tags) {
      const revoke = commandLine("acl", "revoke", name, tag);
      const text = `Pacemaker would let ${name} read the whole configuration with the role for the tag ${tag}. Run "${revoke}".`;
      draft.report(blocking("acl-tag-role", text));
    }
  }
}

function checkNodes(draft: Draft, before: Element): void {
  const [now, then] = [draft.cib, before].map((cib) =>
    clusterNodes(cib)
      .map(({ id, name }) => `${name} (id ${id})`)
      .sort()
      .join(", "),
  );
  const text = `The cluster has the nodes ${now}, but Corosync was set up for ${then}. Move back by hand: docs/topics/migrate.md.`;
  if (now !== then) draft.report(blocking("nodes-differ", text));
}

/**
 * Converts the CIB for the return to Pacemaker.
 * @param cib Systole's CIB, with its status and without redactions.
 * @param survey The survey of the Pacemaker cluster that was migrated.
 */
export function convertBack(cib: Element, survey: Survey, epochMs = Date.now()): BackConversion {
  const before = surveyedCib(survey);
  const draft = new Draft(cib, epochMs);
  const wasInMaintenance = draft.properties.maintenance;

  restoreSbd(draft, before);
  dropOwnRecords(draft);
  const secrets = convertSecretsBack(draft);
  checkPlugins(draft);
  checkFiles(draft);
  checkNodes(draft, before);
  checkTagRoles(draft);
  draft.setProperty("maintenance-mode", "true");

  const agents = configuredPrimitives(draft.cib).flatMap(({ config }) => KINDS["resource-agent"].usedBy(config) ?? []);
  return {
    ...carriedState(cib),
    // The root element is Pacemaker's original, because it accepts no schema or feature set that is newer than its own.
    cib: withChildren(before, draft.cib.children),
    secrets,
    agents: [...new Set(agents)].sort(),
    wasInMaintenance,
    findings: draft.findings,
  };
}
