// `systole incident` lists the incidents, or prints one. `systole availability` sums them up for each service.

import { readAvailability } from "../../../client/diagnostics/availability.ts";
import { listIncidents, readIncident } from "../../../client/diagnostics/incidents.ts";
import { type CliIo, renderOptions } from "../../io.ts";
import { renderAvailability } from "../../render/availability.ts";
import { renderIncident, renderIncidents } from "../../render/incident.ts";
import { type SessionOptions, withClient } from "../../session.ts";
import { timeOf } from "../events/handlers.ts";

export interface IncidentOptions extends SessionOptions {
  readonly since: string;
  readonly full?: boolean;
}

export async function showIncidents(io: CliIo, options: IncidentOptions, id: string | undefined): Promise<void> {
  const print = (data: object, lines: () => readonly string[]): void =>
    io.out(`${options.json ? JSON.stringify(data) : lines().join("\n")}\n`);
  const { sinceEpochMs } = timeOf(options);
  if (id === undefined) {
    const list = await withClient(io, options, (client) => listIncidents(client, { sinceEpochMs }));
    return print(list, () => renderIncidents(list, renderOptions(io)));
  }
  const found = await withClient(io, options, (client) => readIncident(client, id));
  print(found, () => renderIncident(found, options.full === true, renderOptions(io)));
}

export interface AvailabilityOptions extends SessionOptions {
  readonly since: string;
  readonly until?: string;
}

export async function showAvailability(
  io: CliIo,
  options: AvailabilityOptions,
  resource: string | undefined,
): Promise<void> {
  const query = { ...timeOf(options), resource };
  const report = await withClient(io, options, (client) => readAvailability(client, query));
  const lines = options.json
    ? [JSON.stringify(report)]
    : renderAvailability(report, resource !== undefined, renderOptions(io));
  io.out(`${lines.join("\n")}\n`);
}
