// `ctx.attributes`: reads node attributes of any node, and sets those of this one. Attributes that control the cluster
// are refused.

import { AgentError } from "../../../sdk/errors.ts";
import type { Attributes } from "../../../sdk/mod.ts";
import { plainText } from "../../model/one-line.ts";
import type { ClusterReader } from "../types.ts";
import { type Guard, viewOrRefuse } from "./cluster.ts";
import type { Grants } from "./grants.ts";
import type { InstanceLimits } from "./limits.ts";

/** Valid names. A name must be safe as an XML attribute value, as part of an id, and as a key in objects. */
const ATTRIBUTE_NAME = /^(?!__proto__$)[A-Za-z_][\w.#-]{0,127}$/;
/** Attributes that control nodes and resources. */
const RESERVED_NAMES =
  /^(standby|maintenance|terminate|shutdown|probe_complete|resource-discovery-enabled|(master|promotion|fail-count|last-failure|systole-(report|crashes|retry|carrier))-.*)$/i;
const ATTRIBUTE_VALUE_LIMIT = 4_096;

export interface AttributeParts {
  readonly node: string;
  readonly view: ClusterReader | undefined;
  readonly grants: Grants;
  readonly limits: InstanceLimits;
  /** Sets an attribute of this node. Null deletes it. */
  readonly setAttribute: (name: string, value: string | null, dampeningMs?: number) => void;
}

export function grantedAttributes(
  { node: ownNode, view, grants, limits, setAttribute }: AttributeParts,
  guard: Guard,
): Attributes {
  const validName = (name: string): string => {
    if (!ATTRIBUTE_NAME.test(name))
      throw new AgentError("generic", `${JSON.stringify(name)} is not the name of an attribute.`);
    return name;
  };

  const writableName = (name: string): string => {
    validName(name);
    if (RESERVED_NAMES.test(name))
      throw new AgentError("privileges", `The attribute ${name} controls the cluster itself; no plugin may set it.`);
    grants.check({ kind: "attributes", name });
    limits.countName(name);
    return name;
  };

  return {
    get: guard(async (name, node = ownNode) => {
      grants.check({ kind: "attributes", name: validName(name) });
      limits.count("cluster");
      return viewOrRefuse(view).attribute(node, name);
    }),
    set: guard(async (name, value, { dampeningMs } = {}) => {
      if (value.length > ATTRIBUTE_VALUE_LIMIT)
        throw new AgentError("generic", `The value of ${name} has more than ${ATTRIBUTE_VALUE_LIMIT} characters.`);
      if (plainText(value) !== value)
        throw new AgentError("generic", `The value of ${name} contains non-printable characters.`);
      setAttribute(writableName(name), value, dampeningMs);
    }),
    remove: guard(async (name) => setAttribute(writableName(name), null)),
  };
}
