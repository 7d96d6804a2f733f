// Keeps the availability record of a running node: connects the witness, the replica and the file to the node's host.

import { uptime } from "node:os";
import { MAX_MARK_TEXT, type Mark } from "../../model/availability/marks.ts";
import type { AvailabilityRecord } from "../../model/availability/record.ts";
import { containerBootId } from "../../os/boot-id.ts";
import { epochMs } from "../../os/clock.ts";
import type { Log } from "../../os/log.ts";
import { realTimers } from "../../os/timers.ts";
import { monitoredRole } from "../../services/availability/sightings.ts";
import { Witness } from "../../services/availability/witness.ts";
import type { ClusterEvent } from "../../services/messages.ts";
import type { NodeConfig } from "../config/config.ts";
import type { KnownSecrets } from "../diagnostics/known-secrets.ts";
import type { EventHistory } from "../events/event-history.ts";
import type { NodeHost } from "../node-host.ts";
import { MarkFile } from "./mark-file.ts";
import { Replica } from "./replica.ts";

/** The record is read only when no mark has come for this long, so that reading it delays no failover. */
const REST_MS = 1_000;

export interface RecorderDeps {
  readonly config: NodeConfig;
  readonly host: NodeHost;
  readonly log: Log;
  readonly secrets: Pick<KnownSecrets, "redact">;
  readonly history: Pick<EventHistory, "inheritedEpochMs">;
}

export interface Recorder {
  readonly record: AvailabilityRecord;
  close(): Promise<void>;
}

/** Call before the host starts. */
export async function openRecorder(deps: RecorderDeps): Promise<Recorder> {
  const { config, host, log } = deps;
  const warn = (text: string): void => log.write("warn", text, { code: "availability" });
  const file = new MarkFile({ directory: config.stateDirectory, retained: () => replica.marks, warn });
  const stored = await file.load();

  let cancelRest: (() => void) | undefined;
  const reconcileAtRest = (): void => {
    cancelRest?.();
    cancelRest = realTimers.after(REST_MS, () => {
      cancelRest = undefined;
      write(witness.reconcile(now()));
    });
  };
  const replica: Replica = new Replica(
    {
      peers: () => peersOf(host, config),
      call: (peer, params) => host.rpc.call(peer, "marks", params),
      timers: realTimers,
      onAdded(marks) {
        file.add(marks);
        reconcileAtRest();
      },
    },
    stored,
  );
  const write = (marks: readonly Mark[]): void => replica.write(marks.map((mark) => redacted(mark, deps)));
  host.rpc.serve("marks", async (params) => replica.serve(params));

  const started = startedMark(replica.marks, deps);
  write([started]);
  const witness = new Witness({ ...identityOf(config, started), record: replica.replayer }, host.cib);

  let { standing } = host;
  const changed = (): void => {
    if (host.standing !== standing) replica.viewChanged();
    ({ standing } = host);
    write(witness.changed({ cib: host.cib, standing, fencingHistory: host.fencingHistory }, now()));
    if (cancelRest === undefined) reconcileAtRest();
  };
  const event = (happened: ClusterEvent): void => {
    witness.event(happened);
    // A fence that fails changes nothing in the CIB.
    if (happened.code === "fence-failed") changed();
  };
  const stopListening = host.events.listen({ event, changed });
  host.own.observer = {
    result: (result) => write(witness.result(result)),
    monitored: (resource, outcome, tookMs) =>
      write(witness.monitored(resource, monitoredRole(outcome), Math.round(epochMs() - tookMs), now())),
    attribute: (name, value) => write(witness.attribute(name, value, now())),
  };

  return {
    get record() {
      return replica.replayer.record;
    },
    close() {
      stopListening();
      replica.close();
      cancelRest?.();
      return file.flush();
    },
  };
}

function now(): number {
  return Math.round(epochMs());
}

function peersOf({ standing }: NodeHost, { self }: NodeConfig): number[] {
  const members = standing?.view.members ?? [];
  return members.map(({ id }) => id).filter((id) => id !== self.id);
}

function identityOf(config: NodeConfig, started: Mark) {
  return {
    self: config.self.id,
    name: config.self.name,
    nameOf: (id: number): string => config.nodes.find((node) => node.id === id)?.name ?? `node ${id}`,
    detectionTimeoutMs: config.detectionTimeoutMs,
    startedEpochMs: started.epochMs,
    lastRunEpochMs: started.earliestEpochMs,
  };
}

/** It is cut after the redaction, which must see each secret whole. */
function redacted(mark: Mark, { secrets }: RecorderDeps): Mark {
  return "text" in mark ? { ...mark, text: secrets.redact(mark.text).slice(0, MAX_MARK_TEXT) } : mark;
}

/** After a reboot it has the time of the boot, since when no service has run. */
function startedMark(stored: readonly Mark[], { config, history }: RecorderDeps): Mark {
  const node = config.self.name;
  const boot = containerBootId();
  const previous = stored.filter((mark) => mark.kind === "started").findLast((mark) => mark.node === node);
  const isReboot = previous !== undefined && previous.boot !== "" && boot !== "" && previous.boot !== boot;

  const lastRunEpochMs = Math.round(Math.max(history.inheritedEpochMs, stored.at(-1)?.epochMs ?? 0));
  const bootEpochMs = Math.round(epochMs() - 1_000 * uptime());
  // A container has the uptime of its machine.
  const atEpochMs = isReboot && bootEpochMs > lastRunEpochMs ? bootEpochMs : now();
  const times = { earliestEpochMs: Math.min(lastRunEpochMs, atEpochMs), epochMs: atEpochMs };
  return { kind: "started", node, boot, ...times, ...(isReboot ? { isReboot } : {}) };
}
