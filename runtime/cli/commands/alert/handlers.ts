// What the alert commands do.

import { childNamed, childrenNamed, type Element } from "../../../kernel/cib/element.ts";
import { type AlertKind, addAlert, alertsOf, isFailuresOnly, removeAlert } from "../../../model/edits/alert.ts";
import { EXIT } from "../../../os/errors.ts";
import { CliFailure } from "../../failure.ts";
import { type CliIo, renderOptions } from "../../io.ts";
import { readPairs } from "../../pairs.ts";
import { columns, span } from "../../render/text.ts";
import { type ChangeOptions, queryCib, type SessionOptions, withClient } from "../../session.ts";
import { changeAndTell } from "../../tell-change.ts";
import { checkTyped } from "../cib/agent-check.ts";

/** A recipient has 30 seconds, unless the configuration says otherwise. */
const TEST_TIMEOUT_MS = 120_000;

/** What the command was asked. */
export interface AlertFlags extends ChangeOptions {
  readonly to?: readonly string[];
  readonly about?: readonly AlertKind[];
  readonly failuresOnly?: true;
  readonly param?: readonly string[];
  readonly force?: true;
}

/** Prints who is told of what. */
export async function listAlerts(io: CliIo, options: SessionOptions): Promise<void> {
  const { cib } = await withClient(io, options, queryCib);
  const alerts = alertsOf(cib).map(asData);
  if (options.json) return io.out(`${JSON.stringify(alerts)}\n`);
  if (alerts.length === 0) return io.out("There are no alerts: nobody is told of what happens.\n");
  const rows = alerts.map(({ id, path, about, to, failuresOnly }) => [
    span(id),
    span(path),
    span(aboutText(about, failuresOnly === true)),
    span(to.join(", ")),
  ]);
  io.out(`${columns(rows, "  ", renderOptions(io)).join("\n")}\n`);
}

function aboutText(about: readonly string[], failuresOnly: boolean): string {
  if (about.length === 0) return failuresOnly ? "failures only" : "all but attributes";
  return `${about.join(", ")}${failuresOnly ? " (failures only)" : ""}`;
}

function asData(alert: Element) {
  const { id = "", path = "" } = alert.attributes;
  const about = (childNamed(alert, "select")?.children ?? []).map(({ name }) => name.replace("select_", ""));
  const to = childrenNamed(alert, "recipient").map(({ attributes }) => attributes["value"] ?? "");
  return { id, path, about, to, ...(isFailuresOnly(alert) ? { failuresOnly: true } : {}) };
}

/** Adds an alert. */
export async function createAlert(io: CliIo, options: AlertFlags, id: string, what: string): Promise<void> {
  // A program is named with its folder, so a bare word can only be a plugin.
  const path = /[/:]/.test(what) ? what : `systole:${what}`;
  const { to: recipients = [], about: kinds = [], param, force = false, failuresOnly = false } = options;
  const params = readPairs("--param", param);
  await changeAndTell(
    io,
    options,
    (cib) => addAlert(cib, { id, path, recipients, params, kinds, failuresOnly }),
    (client) => checkTyped(client, force),
  );
}

/** Removes one. */
export async function dropAlert(io: CliIo, options: ChangeOptions, id: string): Promise<void> {
  await changeAndTell(io, options, (cib) => removeAlert(cib, id));
}

/** Sends a test. Fails when somebody did not take it. */
export async function sendTest(io: CliIo, options: SessionOptions, id: string): Promise<void> {
  const { sent, node } = await withClient(io, options, async (client) => {
    const answer = await client.call("alert-test", { id }, { timeoutMs: TEST_TIMEOUT_MS });
    return { ...answer, node: client.hello.node };
  });
  const isGood = sent.length > 0 && sent.every(({ problem }) => problem === undefined);
  const lines = sent.map(({ recipient, path, problem }) => {
    const to = recipient ?? path;
    return problem === undefined
      ? `${to} has taken the test from ${node}.`
      : `${to} did not take the test from ${node}: ${problem}`;
  });
  if (options.json) io.out(`${JSON.stringify({ ok: isGood, node, sent })}\n`);
  else
    io.out(
      `${[...lines, ...(sent.length === 0 ? [`"${id}" is switched off, so nobody was told.`] : [])].join("\n")}\n`,
    );
  if (!isGood) throw new CliFailure("not-told", EXIT.failed, "");
}
