// The resource agents and fence devices of the scripted cluster.

import type { NodeId } from "../../../runtime/kernel/membership/view.ts";
import type {
  AgentCall,
  AgentOutcome,
  DeviceCall,
  DeviceOutcome,
  PluginAbort,
  PluginOutcome,
} from "../../../runtime/services/calls.ts";
import type { FakeNode } from "./scripted-node.ts";

/** What an agent, a fence device or a process really did. */
export interface Action {
  readonly action: AgentCall["verb"] | "power-off" | "power-on" | "cut-off" | "let-in" | "leave" | "exit";
  /** Where it happened; for a fence device, its target. */
  readonly node: string;
  /** The node that called the fence device. */
  readonly by?: string;
  readonly resource?: string;
}

export type DeviceBehaviour = "works" | "lies" | "hangs" | "fails" | "reads off" | "cuts";

/** The part of the cluster that agents and devices read and change. */
export interface PluginWorld {
  readonly nowMs: number;
  readonly nodes: readonly FakeNode[];
  readonly doubles: string[];
  readonly devices: ReadonlyMap<string, DeviceBehaviour>;
  readonly letIn: Set<string>;
  readonly onAgentCall: ((node: string, call: AgentCall) => AgentOutcome | "hang" | undefined) | undefined;
  where(resource: string): string[];
  kill(id: NodeId): void;
  record(action: Action, text: string): void;
  say(text: string): void;
}

export function callAgent(world: PluginWorld, node: FakeNode, call: AgentCall): AgentOutcome | "hang" {
  const overridden = world.onAgentCall?.(node.name, call);
  if (overridden !== undefined) return overridden;
  const { id } = call.resource;
  const state = node.services.get(id) ?? "stopped";
  if (call.verb === "monitor") return { outcome: "state", state };
  if (call.verb === "start" && id === "web" && world.where(id).some((name) => name !== node.name)) {
    world.doubles.push(`${world.nowMs} on ${node.name} while on ${world.where(id).join(" ")}`);
  }
  world.record({ action: call.verb, node: node.name, resource: id }, `${call.verb} ${id} on ${node.name}`);
  if (call.verb === "start" || call.verb === "demote" || call.verb === "migrateFrom") node.services.set(id, "running");
  if (call.verb === "promote") node.services.set(id, "promoted");
  if (call.verb === "stop" || call.verb === "migrateTo") node.services.delete(id);
  return { outcome: "done" };
}

export function callDevice(world: PluginWorld, node: FakeNode, call: DeviceCall): DeviceOutcome | "hang" {
  const behaviour = world.devices.get(call.device.id) ?? "works";
  if (call.verb === "check") return { outcome: "done" };
  const victim = world.nodes.find((candidate) => candidate.name === call.target);
  if (behaviour === "hangs") return "hang";
  if (behaviour === "fails" || victim === undefined) return { outcome: "error", reason: "no answer from the device" };
  if (behaviour === "cuts") {
    if (call.verb === "power") return { outcome: "power", power: world.letIn.has(victim.name) ? "on" : "off" };
    world.record(
      { action: call.want === "on" ? "let-in" : "cut-off", node: victim.name, by: node.name },
      `${node.name} ${call.want === "on" ? "lets in" : "cuts off"} ${victim.name}`,
    );
    if (call.want === "on") world.letIn.add(victim.name);
    else world.letIn.delete(victim.name);
    return { outcome: "done" };
  }
  if (behaviour === "reads off")
    return call.verb === "setPower" ? { outcome: "done" } : { outcome: "power", power: "off" };
  if (call.verb === "setPower") {
    world.record(
      { action: call.want === "on" ? "power-on" : "power-off", node: victim.name, by: node.name },
      `${node.name} switches ${victim.name} ${call.want}`,
    );
    if (behaviour === "works" && call.want === "off") world.kill(victim.id);
    return { outcome: "done" };
  }
  const isOn = victim.up || victim.services.size > 0;
  world.say(`${node.name} reads ${victim.name} ${isOn ? "on" : "off"}`);
  return { outcome: "power", power: isOn ? "on" : "off" };
}

/** As in the plugin host, the outcome of an aborted agent call is unknown. */
export function abortCall(effect: PluginAbort, back: (outcome: PluginOutcome) => void): void {
  const { why: reason } = effect;
  const type = "plugin-outcome";
  if (effect.kind === "resource-agent")
    back({ type, kind: effect.kind, id: effect.id, outcome: { outcome: "unknown", reason } });
  else if (effect.kind !== "arbiter")
    back({ type, kind: effect.kind, id: effect.id, outcome: { outcome: "error", reason } });
}
