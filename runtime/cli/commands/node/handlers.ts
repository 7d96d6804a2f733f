// Arguments and output of `systole maintenance`, `stop` and `attribute`.

import {
  getNode,
  getUtilization,
  type ModeOptions,
  setAttribute,
  setMaintenance,
  setTransientAttribute,
  setUtilization,
} from "../../../client/nodes/nodes.ts";
import { stopNode } from "../../../client/nodes/stop.ts";
import { given } from "../../../kernel/objects.ts";
import { formatWaiting } from "../../../model/records/shutdown-lock.ts";
import { parseMilliseconds } from "../../../model/values/duration.ts";
import { plural } from "../../../model/values/wording.ts";
import { SystoleError } from "../../../os/errors.ts";
import type { CliIo } from "../../io.ts";
import { printOne, printPairs } from "../../render/pairs.ts";
import { applyOptions, runChange, withVetoHint } from "../../run-change.ts";
import { type ChangeOptions, printResult, withClient } from "../../session.ts";

export function runMaintenance(
  io: CliIo,
  flags: ChangeOptions & ModeOptions & { readonly node?: string },
  state: string,
): Promise<void> {
  if (state !== "on" && state !== "off")
    throw usage(`Maintenance must be "on" or "off", not "${state}", so nothing was changed.`);
  return runChange(io, flags, (session) => setMaintenance(session, state === "on", flags.node, flags));
}

export interface StopNodeFlags extends ChangeOptions {
  readonly keepServices?: true;
  readonly force?: true;
}

export async function runStop(io: CliIo, flags: StopNodeFlags): Promise<void> {
  const { keepServices, force } = flags;
  const options = Object.assign(applyOptions(io, { ...flags, ...given({ yes: force }) }), { keepServices, force });
  await withClient(io, flags, async (session) => {
    const {
      node,
      isWaiting,
      isInMaintenance,
      leftRunning: kept,
      locked,
      bound,
      announced,
      settled,
    } = await withVetoHint(flags, stopNode(session, options));

    const keeps = `${kept.join(", ")} ${plural(kept.length, "keeps", "keep")} running, unmanaged`;
    const waits = (ids: readonly string[], why: string) =>
      ids.length === 0 ? [] : [`${formatWaiting(ids, node)}, stopped (${why})`];
    const staying = [
      ...(kept.length === 0 ? [] : [keeps]),
      ...waits(locked, "shutdown-lock"),
      ...waits(bound, "local data"),
    ];
    const stopping = `${[`${node} is stopping`, ...staying].join("; ")}.`;

    if (!flags.wait && !(await announced())) io.err(`Warning: the cluster has not recorded the stop of ${node} yet.\n`);
    if (!flags.wait) return printResult(io, flags, { node, stopped: false }, stopping);

    const managed = isInMaintenance ? "in maintenance, no service stops or moves" : "its resources move away first";
    const first = keepServices || isWaiting ? "its services keep running" : managed;
    if (!flags.json) io.err(`${keepServices || staying.length === 0 ? `${node} is stopping: ${first}.` : stopping}\n`);
    printResult(io, flags, { node, stopped: true }, await settled(options));
  });
}

export interface AttributeFlags extends ChangeOptions {
  readonly utilization?: true;
  readonly transient?: true;
  readonly dampening?: string;
}

export async function runGetAttribute(
  io: CliIo,
  flags: AttributeFlags,
  nodeName: string,
  name: string | undefined,
): Promise<void> {
  if (flags.utilization) {
    const pairs = await withClient(io, flags, (session) => getUtilization(session, nodeName));
    if (name !== undefined) return printOne(io, flags, pairs, name, `The capacity "${name}" of ${nodeName}`);
    return printPairs(io, flags, pairs, `${nodeName} has no capacities.`);
  }
  const node = await withClient(io, flags, (session) => getNode(session, nodeName));
  if (name !== undefined) printOne(io, flags, node.attributes, name, `The attribute "${name}" of ${node.name}`);
  else printPairs(io, flags, node.attributes, `${node.name} has no attributes.`);
}

/** An undefined value deletes the attribute. */
export async function runSetAttribute(
  io: CliIo,
  flags: AttributeFlags,
  node: string,
  name: string,
  value: string | undefined,
): Promise<void> {
  const { transient, dampening, utilization } = flags;
  if (!transient) {
    if (dampening !== undefined)
      throw usage("--dampening applies only to transient attributes. Add --transient, or leave it out.");
    return runChange(io, flags, (session) => (utilization ? setUtilization : setAttribute)(session, node, name, value));
  }

  if (flags.plan)
    throw usage(
      "A transient attribute is not part of the configuration, so --plan cannot show it. Nothing was changed.",
    );
  if (utilization) throw usage("A capacity is always permanent. Leave out --transient or --utilization.");

  const dampeningMs = dampening === undefined ? 0 : parseMilliseconds(dampening);
  if (dampeningMs === undefined || dampeningMs < 0)
    throw usage(`"${dampening}" is not a duration, so nothing was changed. Give one such as 5s.`);

  const summary = await withClient(io, { ...flags, awaitsIdle: flags.wait }, (session) =>
    setTransientAttribute(session, node, name, value, { dampeningMs, signal: io.interrupted() }),
  );
  printResult(io, flags, { summary }, summary);
}

function usage(text: string): SystoleError {
  return new SystoleError("usage", text);
}
