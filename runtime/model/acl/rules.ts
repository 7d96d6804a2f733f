// Reads the <acls> section: the permissions that apply to a user.
// Source: Pacemaker Explained, "Access Control Lists".

import { childNamed, childrenNamed, type Element } from "../../kernel/cib/element.ts";
import { idOf } from "../cib/elements.ts";
import { configSection } from "../cib/sections.ts";
import { type Condition, parseSelector, type Step } from "../xpath/parse.ts";
import { impliedByTag } from "./histories.ts";
import { type Extent, tagView, VIEW_PREFIX } from "./tag-view.ts";

/** Whoever scrapes the metrics counts as this user. */
export const METRICS_USER = "systole-metrics";

export type Permission = "read" | "write" | "deny";

export interface Rule {
  readonly id: string;
  readonly kind: Permission;
  /** The alternative paths that the permission selects. Undefined if it cannot be evaluated. */
  readonly paths: readonly (readonly Step[])[] | undefined;
  /** Set for the rules of a tag's view (tag-view.ts). They make readable only what no other rule covers. */
  readonly shows?: Extent;
}

export interface AclUser {
  readonly name: string;
  readonly groups: readonly string[];
  /** The user may be in further groups, whose names could not be found. */
  readonly hasUnknownGroups?: boolean;
}

/** The users to whom ACLs do not apply, as in Pacemaker. */
const EXEMPT_USERS: readonly string[] = ["root", "hacluster"];

export function isExempt(name: string): boolean {
  return EXEMPT_USERS.includes(name);
}

/** The user or group that an <acl_target> or <acl_group> is for. */
export function subjectOf({ attributes }: Element): string {
  return attributes["name"] ?? attributes["id"] ?? "";
}

export function roleIdsOf(subject: Element): string[] {
  return childrenNamed(subject, "role").map(idOf);
}

export function rulesOf(cib: Element, { name, groups, hasUnknownGroups }: AclUser): Rule[] {
  const acls = configSection(cib, "acls");
  const rulesOfAll = (subjects: readonly Element[]): Rule[] =>
    [...new Set(subjects.flatMap(roleIdsOf))].flatMap((id) =>
      childrenNamed(childNamed(acls, "acl_role", id), "acl_permission").flatMap((permission) =>
        rulesIn(cib, permission),
      ),
    );

  const allGroups = childrenNamed(acls, "acl_group");
  const own = rulesOfAll([
    ...childrenNamed(acls, "acl_target").filter((target) => subjectOf(target) === name),
    ...allGroups.filter((group) => groups.includes(subjectOf(group))),
  ]);
  // A directory server that is down must not lift the denials of a group.
  const possible = hasUnknownGroups ? rulesOfAll(allGroups).filter(({ kind }) => kind === "deny") : [];
  return [...own, ...possible];
}

/** Caches the rules of each <acl_permission>, with the <configuration> in which it was last read. */
const parsed = new WeakMap<Element, { readonly configuration: Element | undefined; readonly rules: readonly Rule[] }>();

function rulesIn(cib: Element, permission: Element): readonly Rule[] {
  const configuration = childNamed(cib, "configuration");
  const known = parsed.get(permission);
  if (known !== undefined && known.configuration === configuration) return known.rules;

  const rules = viewRules(cib, permission) ?? [ruleOf(permission)];
  parsed.set(permission, { configuration, rules });
  return rules;
}

/** Expands the special permission of a tag's role (tag-view.ts) into rules. Undefined for any other permission. */
function viewRules(cib: Element, { attributes: { id = "", kind, xpath } }: Element): Rule[] | undefined {
  if (!id.startsWith(VIEW_PREFIX) || kind !== "read" || xpath !== "/cib") return undefined;

  const tag = id.slice(VIEW_PREFIX.length);
  // A quote would end the literal that holds the id.
  const view = tagView(
    tag,
    impliedByTag(cib, tag).filter((one) => !one.includes("'")),
  );
  return (["element", "subtree"] as const).flatMap((shows) =>
    view[shows].map((path) => ({ id, kind, shows, paths: parseSelector(path) })),
  );
}

export function ruleOf(permission: Element): Rule {
  const { id = "", kind } = permission.attributes;
  return { id, kind: kind === "read" || kind === "write" ? kind : "deny", paths: pathsOf(permission) };
}

/**
 * The paths that a permission selects. Its `attribute` selects the elements that have this attribute, and does not
 * limit the permission to the attribute.
 */
function pathsOf({ attributes }: Element): Step[][] | undefined {
  const { xpath, reference, "object-type": name, attribute } = attributes;
  if (xpath !== undefined) return parseSelector(xpath);
  if (reference === undefined && name === undefined) return undefined;

  const conditions: Condition[] = [];
  if (reference !== undefined) conditions.push({ test: "=", operand: { attribute: "id" }, literal: reference });
  if (attribute !== undefined) conditions.push({ test: "exists", attribute });
  return [[{ atAnyDepth: true, name: name ?? "*", conditions }]];
}
