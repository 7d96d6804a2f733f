// Checks that a plugin version accepts all parameters in use. A monitor cannot show that, because running resources are
// monitored and stopped with only the valid parameters, and a stop that lacks one may fail and get the node fenced.

import { childNamed, childrenNamed, type Element } from "../../kernel/cib/element.ts";
import { assignmentsOf, effectiveValues } from "../../model/cib/attribute-sets.ts";
import { configurationAt } from "../../model/cib/configuration.ts";
import { parametersByNode } from "../../model/cib/node-attributes.ts";
import { readParameters, readPrimitives } from "../../model/cib/resources.ts";
import { KINDS } from "../../model/plugin-kinds.ts";
import { momentNow } from "../../os/time-zone.ts";
import { alertsSection } from "../../services/alerts/sinks.ts";
import { ownParameters } from "../../services/fencer/devices.ts";
import type { Manifest } from "../catalogue/manifest.ts";
import { readParameters as validateParameters } from "../catalogue/parameters.ts";
import { type ReadSecret, resolveSecrets } from "../catalogue/secret-references.ts";
import { PluginError } from "../plugin-error.ts";

/** A resource, device, alert recipient or arbiter, with one set of parameters. */
export interface Use {
  readonly id: string;
  /** Where rules make the parameters depend on the node. */
  readonly node?: string;
  readonly parameters: Readonly<Record<string, string>>;
}

/** All uses of a plugin in the configuration, also those that are disabled or in maintenance. */
export function configuredUses(cib: Element, { kind, name }: Pick<Manifest, "kind" | "name">): Use[] {
  const moment = momentNow();
  const configuration = configurationAt(cib, moment);
  const isUser = (element: Element): boolean => KINDS[kind].usedBy(element) === name;

  const resources = readPrimitives(configuration)
    .filter(({ config }) => isUser(config))
    .flatMap((resource): Use[] => {
      const use = (values: ReadonlyMap<string, string>): Use => {
        const all = Object.fromEntries(values);
        const { type = "" } = resource.config.attributes;
        return { id: resource.id, parameters: kind === "fence-device" ? ownParameters(type, all) : all };
      };
      const byNode = parametersByNode(cib, moment, resource);
      if (byNode === undefined) return [use(readParameters(resource, configuration.input))];
      return [...byNode].map(([node, values]) => ({ ...use(values), node }));
    });

  const alerts = childrenNamed(alertsSection(cib), "alert")
    .filter(isUser)
    .flatMap((alert) => {
      const recipients = childrenNamed(alert, "recipient");
      return (recipients.length === 0 ? [alert] : recipients).map((recipient): Use => {
        const assignments = assignmentsOf([recipient, alert], "instance_attributes", configuration.input);
        return { id: recipient.attributes["id"] ?? "", parameters: Object.fromEntries(effectiveValues(assignments)) };
      });
    });

  return [...resources, ...alerts];
}

export function nodeNames(cib: Element): string[] {
  const nodes = childrenNamed(childNamed(childNamed(cib, "configuration"), "nodes"), "node");
  return nodes.flatMap(({ attributes }) => attributes["uname"] ?? []);
}

/** A message that begins with `who` if this version refuses the parameters. It quotes no value. */
export async function parameterMismatch(
  manifest: Manifest,
  { id, parameters }: Use,
  who: string,
  readSecret?: ReadSecret,
): Promise<string | undefined> {
  try {
    validateParameters(manifest.parameters, (await resolveSecrets(parameters, undefined, id, readSecret)).given, who);
    return undefined;
  } catch (error) {
    if (!(error instanceof PluginError)) throw error;
    return error.problem;
  }
}
