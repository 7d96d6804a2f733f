// Decides whether a change lets a secret reference reach a new place. A node resolves references as root, and an agent
// may publish any parameter, so only a user who may write the whole CIB may make such a change.
//
// The comparison is of what each resource and alert receives, not of the edits: an id-ref, a template or a parent can
// pass a reference on without any write to it.

import { childNamed, childrenNamed, type Element } from "../../kernel/cib/element.ts";
import { groupBy } from "../../kernel/objects.ts";
import { isDefault, makeResolver, type Resolver } from "../cib/attribute-sets.ts";
import { engineOf } from "../cib/replicas.ts";
import { isResource, withTemplate } from "../cib/resources.ts";
import { isSecretReference } from "../secrets.ts";

const SETS = /^(instance_attributes|meta_attributes|utilization|cluster_property_set)$/;

/** An nvpair, or an XML attribute: some of those become parameters, as a bundle's image does. */
interface Setting {
  readonly name: string;
  readonly value: string;
  /** What decides whether the setting applies: its owner and operation, and the score and rule of its set. */
  readonly scope: string;
}

/** A reference as one receiver gets it. */
interface Use {
  readonly key: string;
  /** The plain values of the same name. The removal of one may put the reference into effect. */
  readonly overrides: readonly string[];
}

/** Both are whole CIBs without redaction. `after` need not be valid. */
export function spreadsSecretReference(before: Element, after: Element): boolean {
  const [present, wanted] = [before, after].map((cib) => childNamed(cib, "configuration"));
  if (wanted === undefined || wanted === present || !hasReference(wanted)) return false;
  if (present === undefined) return true;

  const approved = groupBy(usesIn(present), ({ key }) => key);

  for (const { key, overrides } of usesIn(wanted)) {
    const isApproved = approved.get(key)?.some((use) => use.overrides.every((kept) => overrides.includes(kept)));
    if (!isApproved) return true;
  }
  return false;
}

function hasReference({ attributes, children }: Element): boolean {
  return Object.values(attributes).some(isSecretReference) || children.some(hasReference);
}

/** A receiver has its own settings, and those of the receivers around it. */
function isReceiver(part: Element): boolean {
  return isResource(part) || part.name === "recipient";
}

function* usesIn(configuration: Element): Generator<Use> {
  const resolve = makeResolver(configuration);
  const templates = childrenNamed(childNamed(configuration, "resources"), "template");
  const templatesById = new Map(templates.map((template) => [template.attributes["id"], template]));

  function* visit(written: Element, inherited: readonly Setting[], outerProgram: string): Generator<Use> {
    const { id, template: templateId } = written.attributes;
    const template = templateId === undefined ? undefined : templatesById.get(templateId);
    const receiver = template === undefined ? written : withTemplate(written, template);
    const program = outerProgram + programOf(receiver);
    const settings = [...settingsOf(receiver, `${written.name} ${id}`, resolve), ...inherited];

    yield* usesAmong(settings, `${written.name} ${id} ${program}`);
    for (const child of written.children.filter(isReceiver)) yield* visit(child, settings, program);
  }

  for (const section of configuration.children) for (const top of section.children) yield* visit(top, [], "");
}

/** The agent, container image or alert address that gets the values. Empty for a group or clone, which has none. */
function programOf(receiver: Element): string {
  const { class: agentClass, provider, type, path, value } = receiver.attributes;
  const parts = [agentClass, provider, type, path, value, engineOf(receiver)?.attributes["image"]];
  return parts.every((part) => part === undefined) ? "" : JSON.stringify(parts);
}

function* usesAmong(settings: readonly Setting[], receiver: string): Generator<Use> {
  for (const [position, reference] of settings.entries()) {
    if (!isSecretReference(reference.value)) continue;

    const overrides: string[] = [];
    // A new "#default" cancels an override, as its removal would.
    const resets: string[] = [];
    for (const [at, { name, value, scope }] of settings.entries()) {
      if (name !== reference.name || isSecretReference(value)) continue;
      (isDefault(value) ? resets : overrides).push(`${at < position ? "before" : "after"} ${scope}`);
    }
    yield { key: JSON.stringify([receiver, reference, resets]), overrides };
  }
}

/** The ids of sets, pairs and operations do not count, because a configuration that is applied may renew them. */
function settingsOf(part: Element, scope: string, resolve: Resolver, isInOperations = false): Setting[] {
  if (SETS.test(part.name)) return pairsOf(resolve(part) ?? part, scope, resolve);

  const attributes = Object.entries(part.attributes).filter(([, value]) => isSecretReference(value));
  // Only the outermost id-ref is followed, because an invalid document may have a cycle.
  const isOperations = part.name === "operations" && !isInOperations;
  const { children } = (isOperations ? resolve(part) : undefined) ?? part;
  const inner = children.flatMap((child) => {
    const childScope = `${scope}/${child.name} ${child.attributes["name"] ?? ""}`;
    return isReceiver(child) ? [] : settingsOf(child, childScope, resolve, isInOperations || isOperations);
  });
  return [...attributes.map(([name, value]) => ({ name, value, scope })), ...inner];
}

function pairsOf(set: Element, outerScope: string, resolve: Resolver): Setting[] {
  const scope = JSON.stringify([outerScope, set.attributes["score"], conditionOf(set, resolve)]);
  return childrenNamed(childNamed(set, "attributes") ?? set, "nvpair").flatMap((pair) => {
    const { name, value } = resolve(pair)?.attributes ?? {};
    return value === undefined ? [] : [{ name: `${set.name} ${name}`, value, scope }];
  });
}

/** The elements of a set's rule, and of the rules to which that refers. */
function conditionOf(set: Element, resolve: Resolver): unknown[] {
  const parts = new Set(childrenNamed(set, "rule"));
  for (const part of parts) for (const next of [resolve(part) ?? part, ...part.children]) parts.add(next);

  return [...parts].map(({ name, attributes: { id: _id, ...terms }, children }) => [
    name,
    Object.entries(terms).sort(),
    children.length,
  ]);
}
