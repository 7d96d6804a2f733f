// Handlers of the alert commands.

import * as library from "../../../client/alerts.ts";
import type { IfMissing } from "../../../client/existing/compare.ts";
import { given } from "../../../kernel/objects.ts";
import type { AlertKind } from "../../../model/edits/alert-kinds.ts";
import { asLines } from "../../../model/one-line.ts";
import { refused } from "../../../os/errors.ts";
import type { CliIo } from "../../io.ts";
import { readPairs } from "../../pairs.ts";
import { runChange } from "../../run-change.ts";
import { type ChangeOptions, type SessionOptions, withClient } from "../../session.ts";
import { formatTable } from "../../table.ts";

export interface AlertFlags extends ChangeOptions, IfMissing {
  readonly to?: readonly string[];
  readonly about?: readonly AlertKind[];
  readonly failuresOnly?: true;
  readonly outageEnds?: true;
  readonly problems?: true;
  readonly heartbeat?: string;
  readonly param?: readonly string[];
  readonly force?: true;
}

export async function listAlerts(io: CliIo, options: SessionOptions): Promise<void> {
  const alerts = await withClient(io, options, library.listAlerts);
  if (options.json) return io.out(`${JSON.stringify(alerts)}\n`);
  if (alerts.length === 0) return io.out("There are no alerts: nobody is notified of events.\n");
  const rows = alerts.map(({ id, path, about, to, failuresOnly, problems, heartbeat }) => [
    id,
    path,
    `${problems ? "problems" : aboutText(about, failuresOnly === true)}${heartbeat ? `, heartbeat every ${heartbeat}` : ""}`,
    to.join(", "),
  ]);
  io.out(`${formatTable(io, rows)}\n`);
}

function aboutText(about: readonly string[], failuresOnly: boolean): string {
  if (about.length === 0) return failuresOnly ? "failures only" : "all but attributes";
  return `${about.join(", ")}${failuresOnly ? " (failures only)" : ""}`;
}

export async function createAlert(io: CliIo, options: AlertFlags, id: string, agent: string): Promise<void> {
  const { to: recipients, about: kinds, force, failuresOnly, outageEnds, problems, heartbeat, ifMissing } = options;
  const parameters = readPairs("--param", options.param);
  const selection = given({ kinds, failuresOnly, outageEnds, problems, heartbeat });
  const alert = { id, agent, parameters, ...selection, ...given({ recipients, force, ifMissing }) };
  await runChange(io, options, (session) => library.createAlert(session, alert));
}

export async function sendTest(io: CliIo, options: SessionOptions, id: string): Promise<void> {
  const { sent, node } = await withClient(io, options, (session) => library.testAlert(session, id));
  const isGood = sent.length > 0 && sent.every(({ problem }) => problem === undefined);
  const lines = sent.map(({ recipient, path, problem, unconfirmed }) => {
    const to = recipient ?? path;
    if (problem !== undefined) return `${to} did not accept the test from ${node}: ${problem}`;
    return unconfirmed
      ? `The test was sent to ${to} from ${node}. Nothing confirms that it has arrived, so look for it there.`
      : `${to} accepted the test from ${node}.`;
  });
  if (options.json) io.out(`${JSON.stringify({ ok: isGood, node, sent })}\n`);
  else io.out(asLines([...lines, ...(sent.length === 0 ? [`"${id}" is disabled, so nothing was sent.`] : [])]));
  if (!isGood) throw refused("not-told", "");
}
