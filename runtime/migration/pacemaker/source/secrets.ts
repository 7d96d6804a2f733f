// Finds the parameters whose values Pacemaker keeps in files (`lrm://`), and tests those files.

import { readPacemakerSecret, type SecretParameter } from "../../../client/pacemaker-secrets.ts";
import type { Element } from "../../../kernel/cib/element.ts";
import { configurationAt } from "../../../model/cib/configuration.ts";
import { lastWritten } from "../../../model/cib/moment.ts";
import type { ConfiguredResource } from "../../../model/cib/resources.ts";
import { PACEMAKER_SECRET } from "../../../model/secrets.ts";
import type { Survey } from "../types.ts";
import { configuredPrimitives } from "./primitives.ts";

/** The names of a resource's secret parameters, in all sets that it may get parameters from, whatever their rules. */
function secretNames(resource: ConfiguredResource | undefined, cib: Element): string[] {
  if (resource === undefined) return [];
  const { resolve } = configurationAt(cib, lastWritten(cib)).input;
  const pairs = resource.config.children
    .filter(({ name }) => name === "instance_attributes")
    .flatMap((set) => resolve(set)?.children ?? [])
    .flatMap((pair) => resolve(pair) ?? []);
  const own = pairs.flatMap(({ attributes: { name, value } }) => (name && value === PACEMAKER_SECRET ? [name] : []));
  return [...own, ...secretNames(resource.parent, cib)];
}

export function secretParameters(cib: Element): SecretParameter[] {
  return configuredPrimitives(cib).flatMap((primitive) =>
    [...new Set(secretNames(primitive, cib))].map((parameter) => ({ resource: primitive.id, parameter })),
  );
}

/** Tests each file, and keeps no value. */
export async function surveySecrets(cib: Element): Promise<Survey["secrets"]> {
  const test = async (secret: SecretParameter) => {
    const found = await readPacemakerSecret(secret);
    return "problem" in found ? { ...secret, problem: found.problem } : secret;
  };
  return await Promise.all(secretParameters(cib).map(test));
}
