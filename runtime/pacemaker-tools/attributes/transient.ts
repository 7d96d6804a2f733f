// Reads and writes the transient attributes of a running cluster.

import { setTimeout as sleep } from "node:timers/promises";
import type { Element } from "../../kernel/cib/element.ts";
import type { AnyNode } from "../../model/edits/plan.ts";
import { transientAttribute } from "../../services/attributes/edits.ts";
import type { LocalNode, ToolContext } from "../context.ts";
import { ToolError } from "../exit-codes.ts";
import { expandIncrement, incrementOf } from "./increment.ts";
import { requireNode } from "./pairs.ts";

/**
 * The pauses while waiting for a write to reach the CIB, which usually takes milliseconds. They double, and add up to
 * 16 s, which allows for a change of the coordinator.
 */
const FIRST_PAUSE_MS = 4;
const LAST_PAUSE_MS = 8_192;

export interface TransientWrite {
  readonly node: string;
  readonly name: string;
  /** Null deletes the attribute. */
  readonly value: string | null;
  readonly dampeningMs: number;
}

/** The value of a transient attribute, including a write of the local node that the CIB does not show yet. */
export function readTransient(cib: Element, local: LocalNode, node: AnyNode, name: string): string | undefined {
  const pending = node.name === local.name ? local.pendingAttribute(name) : undefined;
  return pending === undefined ? transientAttribute(cib, node.id, name) : (pending ?? undefined);
}

/**
 * Sets or deletes a transient attribute. For an operator's write without dampening, it waits until the CIB shows the
 * value, because the answer of the attribute's node can arrive here before the commit.
 */
export async function writeTransient(context: ToolContext, write: TransientWrite): Promise<void> {
  const { name, dampeningMs } = write;
  const local = await context.localNode();
  const cib = await context.cib.read();
  const node = requireNode(cib, write.node);
  const before = readTransient(cib, local, node, name);
  const value = write.value === null ? null : expandIncrement(write.value, before);

  const isAgent = context.resource !== undefined;
  // Skip an agent's write of the current value, since agents repeat their values in each monitor. Any other repeated
  // value is sent, because it may have to cancel a pending write, or end that write's dampening.
  const isSettled = node.name === local.name && local.pendingAttribute(name) === undefined;
  if (isAgent && isSettled && value === (before ?? null)) return;
  await local.setAttribute(node.name, name, value, dampeningMs, incrementOf(write.value ?? ""));
  if (isAgent || dampeningMs > 0 || !local.quorate) return;

  const committed = transientAttribute(cib, node.id, name);
  for (let pauseMs = FIRST_PAUSE_MS; pauseMs <= LAST_PAUSE_MS; pauseMs *= 2) {
    await sleep(pauseMs);
    const now = transientAttribute(await context.cib.read(), node.id, name);
    // Any change of the value ends the wait, because another writer may have followed at once.
    if (now === (value ?? undefined) || now !== committed) return;
  }
  throw new ToolError(
    "timeout",
    `The cluster has accepted ${name} for ${node.name}, but its CIB does not show it yet.`,
  );
}
