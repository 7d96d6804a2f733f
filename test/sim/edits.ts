// The edits of the simulated operators' single commands.

import { type Element, element } from "../../runtime/kernel/cib/element.ts";
import type { CibEdit, CibPath } from "../../runtime/kernel/messages.ts";
import { CONSTRAINTS, RESOURCES } from "../../runtime/model/cib/sections.ts";
import { primitivesOf } from "./resources/definitions.ts";

export function standbyPath(node: number | string): CibPath {
  return [
    { name: "configuration" },
    { name: "nodes" },
    { name: "node", id: `${node}` },
    { name: "instance_attributes", id: `nodes-${node}` },
    { name: "nvpair", id: `nodes-${node}-standby` },
  ];
}

export function property(path: CibPath, name: string, value: string): CibEdit {
  return { edit: "set", path, attributes: { name, value } };
}

/** Undefined if the service is not configured. */
export function roleEdit(cib: Element | undefined, service: string, role: string): CibEdit | undefined {
  const id = primitivesOf(cib).get(service)?.attributes["id"];
  if (id === undefined) return undefined;

  const path = [
    ...RESOURCES,
    { name: "primitive", id },
    { name: "meta_attributes", id: `${service}-role` },
    { name: "nvpair", id: `${service}-role-target-role` },
  ];
  return property(path, "target-role", role);
}

export function moveEdit(cib: Element | undefined, service: string, node: string): CibEdit | undefined {
  const rsc = primitivesOf(cib).get(service)?.attributes["id"];
  if (rsc === undefined) return undefined;

  const attributes = { id: `cli-prefer-${service}`, rsc, role: "Started", node, score: "INFINITY" };
  return { edit: "put", parent: CONSTRAINTS, element: element("rsc_location", attributes) };
}
