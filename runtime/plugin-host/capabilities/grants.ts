// The one place where a plugin's wish meets what it may do. Every capability asks `check` before it acts; nothing else
// decides. A plugin in its sandbox asks for everything over its pipe, and the host's side of the pipe
// asks here. The matcher is in sdk/grants/.

import { findGrant, placeholders, writtenOutPart } from "../../../sdk/grants/matcher.ts";
import { allowedBy, describeRequest, type GrantRequest, type PathRequest } from "../../../sdk/grants/requests.ts";
import type { PermissionFlag, PermissionKind, Permissions } from "../../../sdk/permissions.ts";
import { PERMISSION_FLAGS, PERMISSION_KINDS } from "../../../sdk/permissions.ts";
import { PluginError } from "../plugin-error.ts";

/** What one instance of a plugin may do. */
export interface Grants {
  /**
   * Throws PluginError `permission-denied`, which names the manifest line that would allow it, or `permission-withheld`, when
   * the manifest has that line and the operator withheld it.
   */
  check(request: GrantRequest): void;
}

/** The same, for who opens paths. */
export interface PathGrants extends Grants {
  /**
   * The longest beginning of a granted path that the manifest or a parameter names: what is a link in there is meant to be one. What
   * stands for a star is not: a link there leads to where nobody allowed.
   */
  writtenOut(request: PathRequest): string;
  /** What `check` would decide, without an event or a line in the audit. */
  allows(request: GrantRequest): boolean;
}

/** The same with the question whether there is anything at all. */
export interface InstanceGrants extends PathGrants {
  /**
   * Throws when nothing of this kind was granted: `permission-withheld` where the manifest asks for it, else `permission-denied` with the line that
   * allows `example`.
   */
  checkKind(kind: keyof Permissions, example?: string): void;
}

/** Of each kind a manifest may have so many patterns, of so many characters: each may be held against a long text, often. */
const MAXIMUM_PATTERNS = 256;
const LONGEST_PATTERN = 1_024;

/** Whether a kind of permission is there or not, without patterns. */
export function isFlag(kind: string): kind is PermissionFlag {
  return PERMISSION_FLAGS.some((flag) => flag === kind);
}

/** `["a", "b"]` without the brackets, or what stands for none. */
function listed(patterns: readonly string[]): string {
  return patterns.length === 0 ? "nothing" : patterns.map((one) => JSON.stringify(one)).join(", ");
}

/**
 * Grants of one instance. `plugin` and `resource` begin the sentence of a denial; `values` are the parameters and the
 * built-in placeholders; `asked` is what the manifest asks for, of which `permissions` may be a part; `onDenied` hears of every denial, `onUse` of every question and its answer.
 */
export function createGrants(
  plugin: string,
  resource: string,
  permissions: Permissions,
  values: Readonly<Record<string, unknown>>,
  onDenied: (error: PluginError) => void,
  onUse: (request: GrantRequest, allowed: boolean) => void = () => undefined,
  asked: Permissions = permissions,
): InstanceGrants {
  const refuse = (code: "permission-denied" | "permission-withheld", text: string): never => {
    const error = new PluginError(code, `${plugin} (for ${resource}) may not ${text}`);
    onDenied(error);
    throw error;
  };
  const allows = (request: GrantRequest): boolean => findGrant(permissions, request, values) !== undefined;
  const withheld = "and whoever approved of the plugin withheld it.";
  return {
    checkKind(kind, example = "...") {
      if (permissions[kind] !== undefined) return;
      if (asked[kind] !== undefined)
        refuse("permission-withheld", `use ${kind}: its manifest asks for permissions.${kind}, ${withheld}`);
      const line = isFlag(kind) ? "true" : `[${JSON.stringify(example)}]`;
      refuse("permission-denied", `use ${kind}: it declares none. Allowed by: permissions: { ${kind}: ${line} }.`);
    },
    writtenOut: (request) => writtenOutPart(permissions, request, values),
    allows,
    check(request) {
      const allowed = allows(request);
      onUse(request, allowed);
      if (allowed) return;
      const { action } = describeRequest(request);
      const wish = findGrant(asked, request, values);
      if (wish !== undefined) {
        const pattern = wish.pattern === undefined ? "" : ` ${JSON.stringify(wish.pattern)}`;
        refuse(
          "permission-withheld",
          `${action}: its manifest asks for permissions.${wish.kind}${pattern}, ${withheld}`,
        );
      }
      const has =
        request.kind === "shell"
          ? "it does not declare permissions.shell, which can run anything"
          : `its permissions.${request.kind} has ${listed(permissions[request.kind] ?? [])}`;
      refuse("permission-denied", `${action}: ${has}. ${allowedBy(request)}`);
    },
  };
}

/** What is wrong with the permissions of a manifest, or undefined. `known`: names that a placeholder may have. */
export function permissionProblem(permissions: unknown, known: ReadonlySet<string>): string | undefined {
  if (typeof permissions !== "object" || permissions === null || Array.isArray(permissions))
    return "permissions must be an object";
  const kinds: readonly string[] = PERMISSION_KINDS;
  for (const [kind, patterns] of Object.entries(permissions)) {
    if (isFlag(kind)) {
      if (patterns !== true) return `permissions.${kind} must be true`;
      continue;
    }
    if (!kinds.includes(kind))
      return `permissions.${kind} is unknown; there are ${[...kinds, ...PERMISSION_FLAGS].join(", ")}`;
    if (!Array.isArray(patterns) || patterns.length > MAXIMUM_PATTERNS)
      return `permissions.${kind} must be a list of up to ${MAXIMUM_PATTERNS} patterns`;
    for (const pattern of patterns) {
      const problem = patternProblem(kind, pattern, known);
      if (problem !== undefined) return problem;
    }
  }
  return undefined;
}

function patternProblem(kind: string, pattern: unknown, known: ReadonlySet<string>): string | undefined {
  if (typeof pattern !== "string" || pattern.trim() === "")
    return `permissions.${kind} has an entry that is not a pattern`;
  if (pattern.length > LONGEST_PATTERN)
    return `permissions.${kind} has a pattern of more than ${LONGEST_PATTERN} characters`;
  const stranger = placeholders(pattern).find((name) => !known.has(name));
  if (stranger !== undefined) return `permissions.${kind} has {${stranger}}, which is not a parameter`;
  return undefined;
}

/** The patterns of a manifest by kind, for people. */
export function describePermissions(permissions: Permissions): Readonly<Record<string, readonly string[]>> {
  const described: Record<string, readonly string[]> = {};
  for (const kind of PERMISSION_KINDS satisfies readonly PermissionKind[]) {
    const patterns = permissions[kind];
    if (patterns !== undefined) described[kind] = patterns;
  }
  for (const flag of PERMISSION_FLAGS) if (permissions[flag] === true) described[flag] = ["true"];
  return described;
}
