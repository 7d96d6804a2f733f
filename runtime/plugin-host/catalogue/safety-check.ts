// Finds the settings of a configuration that their plugin declares unsafe: by `unsafe`, by `exclusive`, or by the trait
// `singlePrimary`. Each is a warning, so that a configuration that has it stays valid. A change that introduces it is
// refused (protocol/control/change-check.ts).

import { renamesOf } from "../../../sdk/parameters.ts";
import { childrenNamed, type Element } from "../../kernel/cib/element.ts";
import { given, memoize } from "../../kernel/objects.ts";
import { assignmentsOf, effectiveValues } from "../../model/cib/attribute-sets.ts";
import { configurationAt } from "../../model/cib/configuration.ts";
import { idOf } from "../../model/cib/elements.ts";
import { parametersByNode } from "../../model/cib/node-attributes.ts";
import { propertiesOf } from "../../model/cib/properties.ts";
import { type ConfiguredResource, readParameters, readPrimitives } from "../../model/cib/resources.ts";
import { isExclusive, promotedMaxOf } from "../../model/clone-requirements.ts";
import { withCurrentNames } from "../../model/records/renamed-parameters.ts";
import { type Diagnostics, unsafeText } from "../../model/validate/diagnostic.ts";
import type { Found } from "../../model/validate/structure.ts";
import { momentNow } from "../../os/time-zone.ts";
import { bundledFiles } from "./bundled.ts";
import type { Manifest } from "./manifest.ts";
import { acceptingNames, isUnsafe } from "./unsafe-settings.ts";

type Written = Readonly<Record<string, string>>;

export interface SafetyCheck {
  readonly cib: Element;
  readonly problems: Diagnostics;
  /** A node may still run the previous release. */
  readonly hasOlderNodes: boolean;
}

const primitivesOf = memoize(
  (cib: Element) => new Map(readPrimitives(configurationAt(cib, momentNow())).map((one) => [one.id, one])),
);

/** The parameters of a resource as they are written: one set for each node where rules make them differ. */
function writtenParameters(cib: Element, resource: ConfiguredResource): Written[] {
  const moment = momentNow();
  const byNode = [...(parametersByNode(cib, moment, resource)?.values() ?? [])];
  const sets = byNode.length > 0 ? byNode : [readParameters(resource, configurationAt(cib, moment).input)];
  return sets.map((values) => Object.fromEntries(values));
}

/** Like `writtenParameters`, under their current names and with their defaults. */
export function effectiveParameters(cib: Element, resource: ConfiguredResource, { parameters }: Manifest) {
  const defaults = Object.entries(parameters.properties).flatMap(([name, schema]) =>
    "default" in schema ? [[name, String(schema.default)] as const] : [],
  );
  const renames = renamesOf(parameters);
  return writtenParameters(cib, resource).map(
    (written) => new Map([...defaults, ...Object.entries(withCurrentNames(written, renames))]),
  );
}

export function checkResourceSafety(found: Found, manifest: Manifest, check: SafetyCheck): void {
  const { unsafe, exclusive, traits } = manifest;
  if (unsafe === undefined && exclusive === undefined && !traits?.singlePrimary) return;

  const { cib } = check;
  const resource = primitivesOf(cib).get(idOf(found.element));
  if (resource === undefined) return;
  checkDeclared(found, manifest, writtenParameters(cib, resource), check);

  const promotedMax = promotedMaxOf(resource);
  if (traits?.singlePrimary && promotedMax > 1) {
    const reason = `With promoted-max=${promotedMax}, each primary would accept writes that the others lack, so the cluster promotes only one. Set promoted-max=1.`;
    report(found, reason, check);
  }

  // The unfenced mode has a stricter rule of its own (model/unfenced.ts).
  const { fencingEnabled, unfenced } = propertiesOf(cib, momentNow());
  if (exclusive === undefined || fencingEnabled || unfenced) return;
  if (isExclusive(exclusive, effectiveParameters(cib, resource, manifest))) {
    const reason = `With stonith-enabled=false, a failover can start it while it still runs on the lost node: ${exclusive.reason.replace(/\.$/, "")}. Use a fence device, with stonith-enabled=true. If its data does not matter, add --force to the systole command.`;
    report(found, reason, check);
  }
}

/** Checks each recipient, whose parameters override those of its alert. */
export function checkAlertSafety(found: Found, manifest: Manifest, check: SafetyCheck): void {
  const { input } = configurationAt(check.cib, momentNow());
  const recipients = childrenNamed(found.element, "recipient");
  const sets = (recipients.length === 0 ? [undefined] : recipients).map((recipient) => ({
    ...Object.fromEntries(effectiveValues(assignmentsOf([recipient, found.element], "instance_attributes", input))),
    ...given({ recipient: recipient?.attributes["value"] }),
  }));
  checkDeclared(found, manifest, sets, check);
}

function checkDeclared(found: Found, manifest: Manifest, sets: readonly Written[], check: SafetyCheck): void {
  const { unsafe = [], parameters } = manifest;
  const applying = unsafe.filter((setting) => sets.some((written) => isUnsafe(setting, parameters, written)));
  for (const reason of new Set(applying.map((setting) => setting.reason))) report(found, reason, check);

  // A node below `FEATURES.acceptingParameters` could no longer fence or alert with such a parameter.
  const accepting = unsafe.flatMap(acceptingNames).find((name) => sets.some((written) => name in written));
  if (check.hasOlderNodes && accepting !== undefined && bundledFiles(manifest.kind).has(manifest.name)) {
    const text = `A node may still run 0.4.0, which does not know the parameter ${accepting}. Upgrade all nodes first. Until then, you can omit it and add --force.`;
    check.problems.add("error", "node-too-old", found.place, text);
  }
}

function report({ element, place }: Found, reason: string, { problems }: SafetyCheck): void {
  problems.add("warning", "unsafe-setting", place, unsafeText(idOf(element), reason));
}
