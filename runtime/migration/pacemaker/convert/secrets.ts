// Converts between Pacemaker's secrets (`lrm://`, a file for each parameter) and the secrets of the cluster.

import { pacemakerSecretName } from "../../../client/pacemaker-secrets.ts";
import { childrenNamed, type Element, withAttributes } from "../../../kernel/cib/element.ts";
import { subtree } from "../../../model/cib/elements.ts";
import { mapChildren } from "../../../model/cib/sections.ts";
import { referencedSecret, secretReference } from "../../../model/records/cluster-secrets.ts";
import { isSecretReference, PACEMAKER_SECRET } from "../../../model/secrets.ts";
import { blocking, type CarriedSecret, note, type Survey } from "../types.ts";
import type { Draft } from "./draft.ts";

/**
 * Changes the values of the parameters that belong to one primitive only. A parameter that is shared by `id-ref` is
 * skipped, because Pacemaker reads its secret from a different file for each resource.
 */
function mapOwnParameters(draft: Draft, change: (resource: string, parameter: string, value: string) => string): void {
  const shared = new Set(subtree(draft.cib).flatMap(({ attributes }) => attributes["id-ref"] ?? []));
  const isOwn = ({ attributes }: Element): boolean => !shared.has(attributes["id"] ?? "");

  draft.rewrite((owner) => {
    if (owner.name !== "primitive") return owner;
    const changePair = (pair: Element): Element => {
      const { name, value } = pair.attributes;
      if (name === undefined || value === undefined || !isOwn(pair)) return pair;
      return withAttributes(pair, { value: change(owner.attributes["id"] ?? "", name, value) });
    };
    const sets = childrenNamed(owner, "instance_attributes").filter(isOwn);
    return mapChildren(owner, (child) => (sets.includes(child) ? mapChildren(child, changePair) : child));
  });
}

/** Replaces Pacemaker's secrets by secrets of the cluster, which reach new nodes and outlive Pacemaker's package. */
export function convertSecrets(draft: Draft, survey: Survey): CarriedSecret[] {
  const secrets = new Map<string, CarriedSecret>();
  mapOwnParameters(draft, (resource, parameter, value) => {
    if (value !== PACEMAKER_SECRET) return value;
    const name = pacemakerSecretName({ resource, parameter });
    secrets.set(name, { name, resource, parameter });
    return secretReference(name);
  });

  for (const { resource, parameter, problem } of survey.secrets) {
    const name = pacemakerSecretName({ resource, parameter });
    const fate = secrets.has(name) ? `becomes the secret ${name}` : "stays in Pacemaker's file on each node";
    const subject = `The parameter ${parameter} of ${resource}`;
    const missing = `${subject} has no usable secret: ${problem}`;
    draft.report(problem === undefined ? note("secret", `${subject} ${fate}.`) : blocking("secret-missing", missing));
  }
  return [...secrets.values()];
}

export function convertSecretsBack(draft: Draft): CarriedSecret[] {
  const secrets = new Map<string, CarriedSecret>();
  mapOwnParameters(draft, (resource, parameter, value) => {
    const name = referencedSecret(value);
    const key = `${resource}/${parameter}`;
    // Pacemaker has one file for each parameter. If rules give a parameter several secrets, only the first is
    // converted.
    if (name === undefined || (secrets.get(key)?.name ?? name) !== name) return value;
    secrets.set(key, { name, resource, parameter });
    return PACEMAKER_SECRET;
  });

  for (const { attributes } of subtree(draft.cib)) {
    const { id, value = "" } = attributes;
    if (value === PACEMAKER_SECRET || !isSecretReference(value)) continue;
    const text = `Pacemaker would pass on ${value} in ${id} as it is. Make it a secret of the cluster in one resource's own parameter, or write its value.`;
    draft.report(blocking("secret-reference", text));
  }
  return [...secrets.values()];
}
