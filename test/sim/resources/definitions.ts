// The difference between a service and its resource. A service is what must not run twice. Its resource can be renamed,
// and given another agent or other parameters.

import { childNamed, type Element, element } from "../../../runtime/kernel/cib/element.ts";
import { primitivesIn } from "../../../runtime/model/cib/resources.ts";
import type { AgentCall, ResourceIdentity } from "../../../runtime/services/calls.ts";
import { agentName } from "../../../runtime/services/start-records/records.ts";
import { baseName } from "../../../runtime/sim/environment.ts";

export type Agent = Omit<ResourceIdentity, "id">;

/** The service that has a promoted role. */
export const PROMOTABLE = "database";

const RENAMED = "-renamed-";

/**
 * These find their service by its parameters, as by an address. The others keep a PID file, which is named after the
 * resource.
 */
const SERVER_PLUGIN: Agent = { class: "ocf", provider: "systole", type: "server" };
const SERVER_SCRIPT: Agent = { class: "ocf", provider: "heartbeat", type: "Server" };

/** The agents that can run a service. None of them sees what another one has started. */
export function agentsFor(service: string): readonly Agent[] {
  return [
    { class: "ocf", provider: "systole", type: "dummy" },
    { class: "ocf", provider: "heartbeat", type: "Dummy" },
    SERVER_PLUGIN,
    SERVER_SCRIPT,
    ...(service === PROMOTABLE ? [] : [{ class: "systemd", type: service }]),
  ];
}

/** Without the password, its monitor finds nothing, and its stop has nothing to do. */
export function isBlindWithoutPassword({ type }: Agent): boolean {
  return type === SERVER_SCRIPT.type;
}

/** Two calls reach the same copy of a service if they have the same handle. */
export function handleOf({ resource, parameters }: Pick<AgentCall, "resource" | "parameters">): string {
  if (resource.class === "systemd") return agentName(resource);

  const isServer = resource.type === SERVER_PLUGIN.type || resource.type === SERVER_SCRIPT.type;
  const key = isServer ? `${parameters["name"]}:${parameters["port"]}` : baseName(resource.id);
  return `${agentName(resource)} ${key}`;
}

export function serviceOf(resource: string): string {
  return baseName(resource).split(RENAMED)[0] ?? resource;
}

export function renamedId(service: string, number: number): string {
  return `${service}${RENAMED}${number}`;
}

/** The ids are the service's, so a configuration with two resources for one service is refused. */
export function parametersElement(service: string, port: number): Element {
  const id = `${service}-parameters`;
  const values = { name: service, port: `${port}`, password: `secret:file:/etc/secrets/${service}` };
  const pairs = Object.entries(values).map(([name, value]) => element("nvpair", { id: `${id}-${name}`, name, value }));
  return element("instance_attributes", { id }, pairs);
}

/** The primitive of each configured service. */
export function primitivesOf(cib: Element | undefined): Map<string, Element> {
  const resources = childNamed(childNamed(cib, "configuration"), "resources");

  const services = primitivesIn(resources).filter(({ attributes }) => attributes["class"] !== "stonith");
  return new Map(services.map((primitive) => [serviceOf(primitive.attributes["id"] ?? ""), primitive]));
}
