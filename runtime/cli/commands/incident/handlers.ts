// `systole incident`: lists the incidents, or prints one.

import { listIncidents, readIncident } from "../../../client/diagnostics/incidents.ts";
import { type CliIo, renderOptions } from "../../io.ts";
import { renderIncident, renderIncidents } from "../../render/incident.ts";
import { type SessionOptions, withClient } from "../../session.ts";
import { timeOf } from "../events/handlers.ts";

export interface IncidentOptions extends SessionOptions {
  readonly since: string;
  readonly full?: boolean;
}

export async function showIncidents(io: CliIo, id: string | undefined, options: IncidentOptions): Promise<void> {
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
