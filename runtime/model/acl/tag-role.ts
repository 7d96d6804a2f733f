// The role that lets a user operate the resources of a tag, and the edits of the `acl` commands.

import { childNamed, childrenNamed, type Element, element, sameElement } from "../../kernel/cib/element.ts";
import { stepOf } from "../../kernel/cib/version.ts";
import type { CibEdit, CibPath } from "../../kernel/messages.ts";
import { lastWritten } from "../cib/moment.ts";
import { propertiesOf } from "../cib/properties.ts";
import { configSection } from "../cib/sections.ts";
import { commandLine } from "../command-line.ts";
import { type EditResult, freshId, plan } from "../edits/plan.ts";
import { findTag } from "../edits/tag.ts";
import { isPartialView } from "./partial.ts";
import { isExempt, roleIdsOf, subjectOf } from "./rules.ts";
import { tagWrites, VIEW_PREFIX } from "./tag-view.ts";

const ACLS: CibPath = [{ name: "configuration" }, { name: "acls" }];
const ROLE_PREFIX = "systole-operate-";

export interface AclEntry {
  readonly kind: "user" | "group";
  readonly name: string;
  /** The tags whose resources it may operate. */
  readonly tags: readonly string[];
  /** Its other roles. */
  readonly roles: readonly string[];
}

/** Builds the role for a tag. It has no denial, so it takes nothing away from the user's other roles. */
function roleFor(tag: string): Element {
  const description = "Systole limits this to the resources with the tag, and the state of the nodes";
  const view = element("acl_permission", { id: `${VIEW_PREFIX}${tag}`, kind: "read", xpath: "/cib", description });
  const writes = Object.entries(tagWrites(tag)).map(([name, xpath]) =>
    element("acl_permission", { id: `systole-permission-${name}-${tag}`, kind: "write", xpath }),
  );
  const attributes = { id: `${ROLE_PREFIX}${tag}`, description: `Operates the resources with the tag ${tag}` };
  return element("acl_role", attributes, [view, ...writes]);
}

function subjectsOf(cib: Element): Element[] {
  return (configSection(cib, "acls")?.children ?? []).filter(({ name }) => /^acl_(target|group)$/.test(name));
}

export function aclEntries(cib: Element): AclEntry[] {
  return subjectsOf(cib).map((subject) => {
    const ids = roleIdsOf(subject);
    return {
      kind: subject.name === "acl_group" ? "group" : "user",
      name: subjectOf(subject),
      tags: ids.filter((id) => id.startsWith(ROLE_PREFIX)).map((id) => id.slice(ROLE_PREFIX.length)),
      roles: ids.filter((id) => !id.startsWith(ROLE_PREFIX)),
    };
  });
}

function targetsOf(cib: Element, user: string): Element[] {
  return childrenNamed(configSection(cib, "acls"), "acl_target").filter((target) => subjectOf(target) === user);
}

export function grantEdits(cib: Element, user: string, tag: string): EditResult {
  if (isExempt(user)) return { refused: `ACLs do not apply to ${user}. Name another user.` };
  if (user.trim() === "") return { refused: "The name of the user is empty." };
  const found = findTag(cib, tag);
  if ("refused" in found) return found;

  const role = roleFor(tag);
  const [present] = targetsOf(cib, user);
  const target =
    present ?? element("acl_target", { id: freshId(cib, `acl-user-${user.replace(/[^\w.-]/g, "_")}`), name: user });
  const edits: CibEdit[] = [
    { edit: "put", parent: ACLS, element: role },
    { edit: "put", parent: ACLS, element: target },
    { edit: "put", parent: [...ACLS, stepOf(target)], element: element("role", { id: role.attributes["id"] }) },
  ];

  const notes = [
    `To do so on a node, ${user} must also be a Unix user in the group systole-admin there. A console token needs no Unix user.`,
  ];
  if (!propertiesOf(cib, lastWritten(cib)).aclsEnforced) {
    const command = commandLine("property", "set", "enable-acl", "true");
    notes.push(`ACLs are not enforced yet. After "${command}", users without a role have no access, except root.`);
  }

  const hasRole = configSection(cib, "acls")?.children.some((other) => sameElement(other, role));
  const isGranted = hasRole && roleIdsOf(target).includes(`${ROLE_PREFIX}${tag}`);
  return plan(
    isGranted ? [] : edits,
    `${user} may operate the resources with the tag "${tag}": ${found.members.join(", ")}.`,
    notes,
  );
}

/**
 * Revokes the user's role for a tag, or all roles if no tag is given. A tag's role is deleted when it loses its last
 * user.
 */
export function revokeEdits(cib: Element, user: string, tag?: string): EditResult {
  const isRevoked = (id: string): boolean => tag === undefined || id === `${ROLE_PREFIX}${tag}`;
  const targets = targetsOf(cib, user).filter((target) => tag === undefined || roleIdsOf(target).some(isRevoked));
  const what = tag === undefined ? "role" : `role for the tag "${tag}"`;
  if (targets.length === 0 && isPartialView(cib))
    return { refused: `You can read no ${what} of ${user}, but ACLs may hide it from you. Ask an administrator.` };
  if (targets.length === 0)
    return { refused: `${user} has no ${what}. "${commandLine("acl", "list")}" shows the roles.`, code: "not-found" };

  const removals = targets.flatMap((target): CibPath[] => {
    const path = [...ACLS, stepOf(target)];
    const ids = roleIdsOf(target);
    return ids.every(isRevoked) ? [path] : ids.filter(isRevoked).map((id) => [...path, { name: "role", id }]);
  });
  const used = new Set(subjectsOf(cib).flatMap((subject) => (targets.includes(subject) ? [] : roleIdsOf(subject))));
  const unused = targets
    .flatMap(roleIdsOf)
    .filter((id) => isRevoked(id) && id.startsWith(ROLE_PREFIX) && !used.has(id))
    .flatMap((id) => childNamed(configSection(cib, "acls"), "acl_role", id) ?? []);

  const paths = [...removals, ...unused.map((role) => [...ACLS, stepOf(role)])];
  return plan(
    paths.map((path) => ({ edit: "delete", path })),
    `${user} has no ${what} now.`,
  );
}
