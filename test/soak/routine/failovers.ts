// Judges and tabulates the failovers from killed remote nodes.

const MARGIN_MS = 1_000;
/** Clients also wait for the agents: a promotion of PostgreSQL, then its address, then the four of the web group. */
const AGENTS_MS = 10_000;

/** A time is infinite if the service has not come back. */
export interface Failover {
  /** The routine step before the kill. */
  readonly step: string;
  readonly victim: string;
  readonly detectionMs: number;
  readonly fenceMs: number;
  /** From the kill until the node's resident service has started elsewhere. */
  readonly residentMs: number;
  /** The longest outage of each client. */
  readonly clientsMs: Readonly<Record<string, number>>;
}

function boundMsOf({ detectionMs, fenceMs }: Failover): number {
  return detectionMs + fenceMs + MARGIN_MS;
}

function seconds(durationMs: number | undefined): string {
  if (durationMs === undefined) return "-";
  return Number.isFinite(durationMs) ? `${(durationMs / 1_000).toFixed(2)} s` : "never";
}

/** One sentence for each finding. */
export function lateness(failover: Failover): string[] {
  const late = (name: string, tookMs: number, boundMs: number) =>
    tookMs > boundMs ? [`${name} back: ${seconds(tookMs)}, bound: ${seconds(boundMs)}`] : [];

  const boundMs = boundMsOf(failover);
  return [
    ...late("service", failover.residentMs, boundMs),
    ...Object.entries(failover.clientsMs).flatMap(([name, tookMs]) => late(name, tookMs, boundMs + AGENTS_MS)),
  ];
}

export function formatFailovers(failovers: readonly Failover[]): string {
  const clients = [...new Set(failovers.flatMap(({ clientsMs }) => Object.keys(clientsMs)))];
  const header = ["killed", "fence", "bound", "back", ...clients, "verdict", "after the step"];
  const rows = failovers.map((failover) => {
    const { step, victim, fenceMs, residentMs, clientsMs } = failover;
    const timesMs = [fenceMs, boundMsOf(failover), residentMs, ...clients.map((name) => clientsMs[name])];
    return [victim, ...timesMs.map(seconds), lateness(failover).length > 0 ? "LATE" : "ok", step];
  });

  const lines = [header, ...rows];
  const widths = header.map((_, column) => Math.max(...lines.map((cells) => cells[column]?.length ?? 0)));
  const format = (cells: readonly string[]) => cells.map((cell, column) => cell.padEnd(widths[column] ?? 0)).join("  ");
  return lines.map((cells) => format(cells).trimEnd()).join("\n");
}
