// The role that lets a user operate the resources of a tag, and the edits of the `acl` commands.
//
// The role is made of ordinary permissions. They look the tag up each time, so they follow its changes, also under Pacemaker.

import { childNamed, childrenNamed, type Element, element } from "../../kernel/cib/element.ts";
import { stepOf } from "../../kernel/cib/version.ts";
import type { CibEdit, CibPath } from "../../kernel/messages.ts";
import { lastWritten } from "../cib/moment.ts";
import { propertiesOf } from "../cib/properties.ts";
import { configSection } from "../cib/sections.ts";
import { commandLine } from "../command-line.ts";
import { type EditResult, freshId, plan } from "../edits/plan.ts";
import { findTag } from "../edits/tag.ts";
import { CLUSTER_SECRET, RECORD_PREFIX, WEB_PREFIX } from "../records/safety-state.ts";
import { isExempt, type Permission, roleIdsOf, subjectOf } from "./rules.ts";

const ACLS: CibPath = [{ name: "configuration" }, { name: "acls" }];
const ROLE_PREFIX = "systole-operate-";
const CONFIGURATION = "/cib/configuration";
const NODE_STATE = "/cib/status/node_state";
/** The names of the node attributes that are about one resource begin with these. */
const RESOURCE_ATTRIBUTES = ["fail-count-", "last-failure-", "master-"];

export interface AclEntry {
  readonly kind: "user" | "group";
  readonly name: string;
  /** The tags whose resources it may operate. */
  readonly tags: readonly string[];
  /** Its other roles. */
  readonly roles: readonly string[];
}

const startsWithAny = (attribute: string, prefixes: readonly string[]): string =>
  prefixes.map((prefix) => `starts-with(@${attribute},'${prefix}')`).join(" or ");

function permissionsFor(tag: string): (readonly [name: string, kind: Permission, xpath: string])[] {
  const members = `${CONFIGURATION}/tags/tag[@id='${tag}']/obj_ref/@id`;
  const resources = `${CONFIGURATION}/resources//*[@id=${members}]`;
  const ids = [members, `${resources}/group/@id`, `${resources}//primitive/@id`];
  const isOwn = (id: string): string => ids.map((path) => `${id}=${path}`).join(" or ");
  const isInstance = (id: string): string => `${isOwn(id)} or ${isOwn(`substring-before(${id},':')`)}`;
  const templates = `@id=${resources}/@template or @id=${resources}//primitive/@template`;
  const attributes = `${NODE_STATE}/transient_attributes/*/nvpair`;
  const records = startsWithAny("name", [RECORD_PREFIX, WEB_PREFIX, CLUSTER_SECRET.name]);
  const devices = `${CONFIGURATION}/resources//primitive[@class='stonith']`;
  const locations = `${CONFIGURATION}/constraints/rsc_location[${isOwn("@rsc")}]`;
  // Without probes, a resource could run twice.
  const moves = `${locations}[${startsWithAny("id", ["cli-prefer-", "cli-ban-"])}][not(@resource-discovery or @rsc-pattern)]`;
  const options = "nvpair[@name='target-role' or @name='systole-restarted'][not(@id-ref)]";

  return [
    ["cluster", "read", "/cib"],
    ["rest", "deny", `${CONFIGURATION} | ${NODE_STATE}/* | ${devices}/* | ${moves}/resource_set`],
    // A command needs these to predict what the cluster does, and so to wait for it.
    ["settings", "read", ["nodes", "rsc_defaults", "op_defaults"].map((name) => `${CONFIGURATION}/${name}`).join(" | ")],
    ["properties", "read", `${CONFIGURATION}/crm_config/*/nvpair[not(${records})] | ${CONFIGURATION}/crm_config/*/rule`],
    ["devices", "read", devices],
    ["attributes", "read", `${attributes}[not(${startsWithAny("name", RESOURCE_ATTRIBUTES)})]`],
    ["tag", "read", `${CONFIGURATION}/tags/tag[@id='${tag}']`],
    ["resources", "read", `${resources} | ${CONFIGURATION}/resources/template[${templates}] | ${locations}`],
    ["history", "read", `${NODE_STATE}/lrm/lrm_resources/lrm_resource[${isInstance("@id")}]`],
    ...RESOURCE_ATTRIBUTES.map((prefix) => {
      const rest = `substring-after(@name,'${prefix}')`;
      const xpath = `${attributes}[${isInstance(rest)} or ${isOwn(`substring-before(${rest},'#')`)}]`;
      return [prefix.slice(0, -1), "read", xpath] as const;
    }),
    ["operate", "write", `${resources}//meta_attributes/${options}`],
    ["move", "write", moves],
  ];
}

function roleFor(tag: string): Element {
  const id = `${ROLE_PREFIX}${tag}`;
  const permissions = permissionsFor(tag).map(([name, kind, xpath], at) =>
    element("acl_permission", { id: `systole-permission-${at}-${tag}`, kind, xpath, description: name }),
  );
  return element("acl_role", { id, description: `Operates the resources with the tag ${tag}` }, permissions);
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

  const notes: string[] = [];
  if (roleIdsOf(target).some((id) => !id.startsWith(ROLE_PREFIX)))
    notes.push(`${user} has other roles. This one denies the rest of the configuration, which may override them.`);
  if (!propertiesOf(cib, lastWritten(cib)).aclsEnforced) {
    const command = commandLine("property", "set", "enable-acl", "true");
    notes.push(`ACLs are not enforced yet. After "${command}", users without a role have no access, except root.`);
  }
  return plan(edits, `${user} may operate the resources with the tag "${tag}": ${found.members.join(", ")}.`, notes);
}

/** Without a tag, all roles of the user. A role for a tag goes with its last user. */
export function revokeEdits(cib: Element, user: string, tag?: string): EditResult {
  const isRevoked = (id: string): boolean => tag === undefined || id === `${ROLE_PREFIX}${tag}`;
  const targets = targetsOf(cib, user).filter((target) => tag === undefined || roleIdsOf(target).some(isRevoked));
  const what = tag === undefined ? "role" : `role for the tag "${tag}"`;
  if (targets.length === 0)
    return { refused: `${user} has no ${what}. "${commandLine("acl", "list")}" shows the roles.`, code: "not-found" };

  const removals = targets.flatMap((target): CibPath[] => {
    const [path, ids] = [[...ACLS, stepOf(target)], roleIdsOf(target)];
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
