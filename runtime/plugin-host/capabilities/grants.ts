// The permission check. Every capability calls `check` before it acts, and no other code decides. The matcher is in
// sdk/grants/.

import { findGrant, grantedLiteralPrefix, isParameterHost, placeholders } from "../../../sdk/grants/matcher.ts";
import { hasHiddenWildcard } from "../../../sdk/grants/normalize.ts";
import {
  allowedBy,
  describeRequest,
  type GrantRequest,
  needsFlag,
  type PathRequest,
} from "../../../sdk/grants/requests.ts";
import type { PermissionFlag, PermissionKind, Permissions } from "../../../sdk/permissions.ts";
import { PERMISSION_FLAGS, PERMISSION_KINDS } from "../../../sdk/permissions.ts";
import { PluginError } from "../plugin-error.ts";

/** The permissions of one instance. */
export interface Grants {
  /** The resource or device that has these grants. */
  readonly resource?: string | undefined;
  /**
   * Returns if the request is granted. Otherwise throws PluginError: `permission-denied` with the manifest line that
   * would allow it, or `permission-withheld` if the operator withheld that line.
   */
  check(request: GrantRequest): void;
  /** The decision of `check`, without an event or a line in the audit log. */
  allows(request: GrantRequest): boolean;
  /** Whether the operator chose this host name, through a placeholder of `net`. */
  isParameterHost(name: string): boolean;
  /**
   * Call it before checking a connection. It admits an address to which an earlier call has resolved a granted name.
   */
  recall?(request: GrantRequest): Promise<void>;
}

export interface PathGrants extends Grants {
  /**
   * The longest prefix of a granted path that the manifest or a parameter names literally. Links in it are intended;
   * links under a wildcard are not.
   */
  literalPrefix(request: PathRequest): string;
}

export interface InstanceGrants extends PathGrants {
  readonly plugin: string;
  /**
   * Throws if nothing of this kind is granted: `permission-withheld` if the manifest requests it, else
   * `permission-denied` with a line for `example`.
   */
  checkKind(kind: keyof Permissions, example?: string): void;
}

/** Limits on a manifest's patterns. They bound the cost of matching, because each pattern is tried on every request. */
const MAXIMUM_PATTERNS = 256;
const MAX_PATTERN_LENGTH = 1_024;

/** Whether this kind of permission is a boolean rather than a list of patterns. */
export function isFlag(kind: string): kind is PermissionFlag {
  return PERMISSION_FLAGS.some((flag) => flag === kind);
}

function formatPatterns(patterns: readonly string[]): string {
  return patterns.length === 0 ? "nothing" : patterns.map((one) => JSON.stringify(one)).join(", ");
}

/**
 * Creates the grants of an instance. `plugin` and `resource` begin the message of a denial. `values` fill the
 * placeholders. `asked` is what the manifest requests, of which `permissions` is the granted part. `onUse` receives
 * every check.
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
  const withheld = "and the operator who approved the plugin withheld it.";

  return {
    plugin,
    resource,
    checkKind(kind, example = "...") {
      if (permissions[kind] !== undefined) return;
      if (asked[kind] !== undefined)
        refuse("permission-withheld", `use ${kind}: its manifest asks for permissions.${kind}, ${withheld}`);
      const line = isFlag(kind) ? "true" : `[${JSON.stringify(example)}]`;
      refuse("permission-denied", `use ${kind}: it declares none. Allowed by: permissions: { ${kind}: ${line} }.`);
    },
    literalPrefix: (request) => grantedLiteralPrefix(permissions, request, values),
    allows,
    isParameterHost: (name) => isParameterHost(permissions, name, values),
    check(request) {
      const allowed = allows(request);
      onUse(request, allowed);
      if (allowed) return;

      const { action } = describeRequest(request);
      const requestedGrant = findGrant(asked, request, values);
      if (requestedGrant !== undefined) {
        const pattern = requestedGrant.pattern === undefined ? "" : ` ${JSON.stringify(requestedGrant.pattern)}`;
        refuse(
          "permission-withheld",
          `${action}: its manifest asks for permissions.${requestedGrant.kind}${pattern}, ${withheld}`,
        );
      }

      const has = needsFlag(request)
        ? `it does not declare permissions.${request.kind}${request.kind === "shell" ? ", which can run anything" : ""}`
        : `its permissions.${request.kind} has ${formatPatterns(permissions[request.kind] ?? [])}`;
      refuse("permission-denied", `${action}: ${has}. ${allowedBy(request)}`);
    },
  };
}

/** Validates a manifest's permissions. `known`: the allowed placeholder names. */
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
  if (pattern.length > MAX_PATTERN_LENGTH)
    return `permissions.${kind} has a pattern of more than ${MAX_PATTERN_LENGTH} characters`;
  if (hasHiddenWildcard(pattern))
    return `permissions.${kind} has the reserved character U+E000. Write * for a wildcard`;
  const unknownName = placeholders(pattern).find((name) => !known.has(name));
  if (unknownName !== undefined) return `permissions.${kind} has {${unknownName}}, which is not a parameter`;
  return undefined;
}

/** A manifest's patterns by kind, for display. */
export function describePermissions(permissions: Permissions): Readonly<Record<string, readonly string[]>> {
  const described: Record<string, readonly string[]> = {};
  for (const kind of PERMISSION_KINDS satisfies readonly PermissionKind[]) {
    const patterns = permissions[kind];
    if (patterns !== undefined) described[kind] = patterns;
  }
  for (const flag of PERMISSION_FLAGS) if (permissions[flag] === true) described[flag] = ["true"];
  return described;
}
