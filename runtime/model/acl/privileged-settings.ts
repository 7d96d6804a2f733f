// Decides whether a change lets a privileged setting reach a new place. A setting is privileged if it makes a node act
// as root or with extra rights, as a secret reference does. Only a user who may write the whole CIB may make such a
// change.
//
// The check compares the settings that each receiver (a resource, an alert or a recipient) gets, not the edits: an
// id-ref, a template or a parent can pass a setting on without any write to it.

import { childNamed, childrenNamed, type Element } from "../../kernel/cib/element.ts";
import { groupBy } from "../../kernel/objects.ts";
import { isDefault, makeResolver, type Resolver } from "../cib/attribute-sets.ts";
import { engineOf } from "../cib/replicas.ts";
import { isResource, withTemplate } from "../cib/resources.ts";

const SETS = /^(instance_attributes|meta_attributes|utilization|cluster_property_set)$/;

export interface PrivilegedKind {
  readonly isPrivileged: (name: string, value: string) => boolean;
  /** Whether another value of the same name may keep the privileged value out of effect, and so must not be removed. */
  readonly isOverride: (value: string) => boolean;
  /** Resources also receive such a setting from <rsc_defaults>. */
  readonly inheritsDefaults: boolean;
}

/** An nvpair, or an XML attribute: some of those become parameters, as a bundle's image does. */
interface Setting {
  /** The kind of its set. The XML attributes of a resource count as meta attributes. */
  readonly set: string;
  readonly name: string;
  readonly value: string;
  /** What decides whether the setting applies: its owner and operation, and the score and rule of its set. */
  readonly scope: string;
}

/** A privileged setting as one receiver gets it. */
interface Use {
  readonly key: string;
  /** The other values of the same name. The removal of one may put the setting into effect. */
  readonly overrides: readonly string[];
}

/**
 * Whether a receiver in `after` gets a privileged setting that it did not get in `before`, or loses an override of one.
 * Both are whole CIBs without redaction. `after` need not be valid.
 */
export function spreads(kind: PrivilegedKind, before: Element, after: Element): boolean {
  const [present, wanted] = [before, after].map((cib) => childNamed(cib, "configuration"));
  if (wanted === undefined || wanted === present || !occursIn(wanted, kind)) return false;
  if (present === undefined) return true;

  const approved = groupBy(usesIn(present, kind), ({ key }) => key);

  for (const { key, overrides } of usesIn(wanted, kind)) {
    const isApproved = approved.get(key)?.some((use) => use.overrides.every((kept) => overrides.includes(kept)));
    if (!isApproved) return true;
  }
  return false;
}

function occursIn({ attributes, children }: Element, kind: PrivilegedKind): boolean {
  return (
    kind.isPrivileged(attributes["name"] ?? "", attributes["value"] ?? "") ||
    Object.entries(attributes).some(([name, value]) => kind.isPrivileged(name, value)) ||
    children.some((child) => occursIn(child, kind))
  );
}

/** Whether a nested element is a receiver. It gets its own settings, and those of the receivers around it. */
function isReceiver(part: Element): boolean {
  return isResource(part) || part.name === "recipient";
}

function* usesIn(configuration: Element, kind: PrivilegedKind): Generator<Use> {
  const resolve = makeResolver(configuration);
  const templates = childrenNamed(childNamed(configuration, "resources"), "template");
  const templatesById = new Map(templates.map((template) => [template.attributes["id"], template]));

  function* visit(written: Element, inherited: readonly Setting[], outerProgram: string): Generator<Use> {
    const { id, template: templateId } = written.attributes;
    const template = templateId === undefined ? undefined : templatesById.get(templateId);
    const receiver = template === undefined ? written : withTemplate(written, template);
    const program = outerProgram + programOf(receiver);
    const settings = [...settingsOf(receiver, `${written.name} ${id}`, resolve), ...inherited];

    yield* usesAmong(settings, `${written.name} ${id} ${program}`, kind);
    for (const child of written.children.filter(isReceiver)) yield* visit(child, settings, program);
  }

  const defaults = kind.inheritsDefaults ? childrenNamed(configuration, "rsc_defaults") : [];
  const ofDefaults = defaults.flatMap((section) => settingsOf(section, section.name, resolve));
  for (const section of configuration.children)
    for (const top of section.children) yield* visit(top, isResource(top) ? ofDefaults : [], "");
}

/** The agent, container image or alert address that gets the values. Empty for a group or clone, which has none. */
function programOf(receiver: Element): string {
  const { class: agentClass, provider, type, path, value } = receiver.attributes;
  const parts = [agentClass, provider, type, path, value, engineOf(receiver)?.attributes["image"]];
  return parts.every((part) => part === undefined) ? "" : JSON.stringify(parts);
}

function* usesAmong(settings: readonly Setting[], receiver: string, kind: PrivilegedKind): Generator<Use> {
  for (const [position, setting] of settings.entries()) {
    if (!kind.isPrivileged(setting.name, setting.value)) continue;

    const overrides: string[] = [];
    // A new "#default" cancels an override, as its removal would.
    const resets: string[] = [];
    for (const [at, { set, name, value, scope }] of settings.entries()) {
      if (at === position || set !== setting.set || name !== setting.name || !kind.isOverride(value)) continue;

      const place = `${at < position ? "before" : "after"} ${scope}`;
      (isDefault(value) ? resets : overrides).push(kind.isPrivileged(name, value) ? `${place} ${value}` : place);
    }
    yield { key: JSON.stringify([receiver, setting, resets]), overrides };
  }
}

/**
 * The settings within an element, apart from those of inner receivers. The ids of sets, pairs and operations are left
 * out, because applying a configuration may replace them.
 */
function settingsOf(part: Element, scope: string, resolve: Resolver, isInOperations = false): Setting[] {
  if (SETS.test(part.name)) return pairsOf(resolve(part) ?? part, scope, resolve);

  const set = isResource(part) ? "meta_attributes" : scope;
  const attributes = Object.entries(part.attributes).map(([name, value]) => ({ set, name, value, scope }));

  // Only the outermost id-ref is followed, because an invalid document may have a cycle.
  const isOperations = part.name === "operations" && !isInOperations;
  const { children } = (isOperations ? resolve(part) : undefined) ?? part;
  const inner = children.flatMap((child) => {
    const childScope = `${scope}/${child.name} ${child.attributes["name"] ?? ""}`;
    return isReceiver(child) ? [] : settingsOf(child, childScope, resolve, isInOperations || isOperations);
  });
  return [...attributes, ...inner];
}

function pairsOf(set: Element, outerScope: string, resolve: Resolver): Setting[] {
  const scope = JSON.stringify([outerScope, set.attributes["score"], conditionOf(set, resolve)]);
  return childrenNamed(childNamed(set, "attributes") ?? set, "nvpair").flatMap((pair) => {
    const { name = "", value } = resolve(pair)?.attributes ?? {};
    return value === undefined ? [] : [{ set: set.name, name, value, scope }];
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
