// Keeps the availability record of a running node. It connects three parts to the node's host: the witness, which turns
// what the node observes into marks; the replica, which exchanges marks with the members; and the file.
//
// See "The availability record" in docs/internals/replicated-state.md.

import { uptime } from "node:os";
import { MAX_MARK_TEXT, type Mark } from "../../../model/records/availability/marks.ts";
import type { AvailabilityRecord } from "../../../model/records/availability/record.ts";
import { SLOW_OPERATIONS } from "../../../model/records/planned-work.ts";
import { nodeName } from "../../../model/values/wording.ts";
import type { NodeConfig } from "../../../node/config/config.ts";
import type { KnownSecrets } from "../../../node/diagnostics/known-secrets.ts";
import type { NodeHost } from "../../../node/node-host.ts";
import type { ObserverScope } from "../../../node/observers.ts";
import { containerBootId } from "../../../os/boot-id.ts";
import { epochMs } from "../../../os/clock.ts";
import { runInSlices } from "../../../os/concurrency.ts";
import { SystoleError } from "../../../os/errors.ts";
import type { Log } from "../../../os/log.ts";
import type { NodeMachine } from "../../../services/node.ts";
import { monitoredRole } from "../witness/sightings.ts";
import { Witness } from "../witness/witness.ts";
import { MarkFile } from "./mark-file.ts";
import { Replica } from "./replica.ts";
import { watchSlowOperations } from "./slow-operations.ts";

/** The record is read only when no mark has come for this long, so that reading it delays no failover. */
const REST_MS = 1_000;

export interface RecorderDeps {
  readonly config: NodeConfig;
  readonly host: NodeHost;
  readonly log: Log;
  readonly secrets: Pick<KnownSecrets, "redact">;
  readonly machine: Pick<NodeMachine, "pendingResources" | "fencingHistory" | "isCrowded">;
  /** When an earlier incarnation last wrote an event. */
  readonly lastEventEpochMs: number;
  /** Whether this node was asked to stop between these times. */
  readonly hasShutDown: (sinceEpochMs: number, untilEpochMs: number) => Promise<boolean>;
}

/**
 * Outlives the restarts of its observer (docs/internals/observers.md), so that it can account for the gaps between
 * them.
 */
export class Recorder {
  readonly #deps: RecorderDeps;
  #started: Mark | undefined;
  /** Since when this node's operations are missing from the record. */
  #gapEpochMs: number | undefined;
  readonly #unseenLosses = new Set<string>();

  constructor(deps: RecorderDeps) {
    this.#deps = deps;
  }

  /**
   * Loads the record, and starts to keep it for as long as `scope` lasts. Whenever the marks come to rest, it fills a
   * gap that a restart of the observer has left, corrects the record by what this node knows, and announces the nodes
   * that went down while no other was there to notice.
   */
  async open(scope: ObserverScope): Promise<{ read(): Promise<AvailabilityRecord> }> {
    const { config, host, log, machine } = this.#deps;
    scope.onClose(() => {
      this.#gapEpochMs ??= now();
    });

    const warn = (text: string): void => log.write("warn", text, { code: "availability" });
    const file = new MarkFile({ directory: config.stateDirectory, retained: () => replica.marks, warn });
    scope.onClose(() => file.flush());
    const stored = await file.load();

    let cancelRest: (() => void) | undefined;
    // Compares the record with what this node knows, once no mark has come for REST_MS.
    const reconcileAtRest = (): void => {
      cancelRest?.();
      cancelRest = scope.timers.after(REST_MS, async () => {
        if (!replica.replayer.isCurrent) await runInSlices(replica.replayer.readAhead());
        if (!replica.replayer.isCurrent) return reconcileAtRest();

        cancelRest = undefined;
        if (this.#gapEpochMs !== undefined) {
          if (host.standing?.established !== true || machine.pendingResources.length > 0) return reconcileAtRest();
          write(witness.resume(this.#gapEpochMs, now()));
          this.#gapEpochMs = undefined;
        }
        write(witness.reconcile(now()));

        if (!replica.isCompared) return reconcileAtRest();
        for (const node of witness.newUnseenLosses(this.#unseenLosses, now()))
          await this.#announceLoss(node, replica.marks);
      });
    };
    const replica: Replica = new Replica(
      {
        scope,
        peers: () => host.rpc.peers,
        call: (peer, params) => host.rpc.call(peer, "marks", params),
        isCrowded: () => machine.isCrowded,
        onAdded(marks) {
          file.add(marks);
          reconcileAtRest();
        },
      },
      stored,
    );
    const write = (marks: readonly Mark[]): void => replica.write(marks.map((mark) => redacted(mark, this.#deps)));
    scope.serve(host.rpc, "marks", (params) => replica.serve(params));

    this.#started ??= startedMark(replica.marks, this.#deps);
    write([this.#started]);
    const witness = new Witness({ ...identityOf(config, this.#started), record: replica.replayer }, host.cib);

    const running = () => witness.work.plannedAmong(machine.pendingResources, now());
    const watchOperations = watchSlowOperations(scope.timers, running, (ids) => host.attribute(SLOW_OPERATIONS, ids));

    let standing: NodeHost["standing"];
    const changed = (): void => {
      if (host.standing !== standing) replica.viewChanged();
      ({ standing } = host);
      write(witness.changed({ cib: host.cib, standing, fencingHistory: machine.fencingHistory }, now()));
      watchOperations();
      if (cancelRest === undefined) reconcileAtRest();
    };
    scope.listen({
      changed,
      event(event) {
        witness.event(event);
        // A fence that fails changes nothing in the CIB.
        if (event.code === "fence-failed") changed();
      },
      result: (result) => write(witness.result(result)),
      monitored: ({ id }, outcome, tookMs) =>
        write(witness.monitored(id, monitoredRole(outcome), Math.round(epochMs() - tookMs), now())),
      attribute: (name, value) => write(witness.attribute(name, value, now())),
    });
    if (host.standing !== undefined) changed();

    return { read: () => this.#read(replica) };
  }

  /**
   * Announces a loss that no node has seen, unless it is this node's and followed a clean stop. Services that end after
   * `stop --keep-services` are an outage, but their node was not lost.
   */
  async #announceLoss(node: string, marks: readonly Mark[]): Promise<void> {
    const { config, host, hasShutDown } = this.#deps;
    const startsOf = (name: string) => marks.filter((mark) => mark.kind === "started" && mark.node === name);
    const [previous, current] = startsOf(node).slice(-2);
    const isOwn = node === config.self.name;
    if (isOwn && previous && current && (await hasShutDown(previous.epochMs, current.epochMs))) return;

    const members = config.nodes.filter(({ id }) => host.standing?.view.members.some((member) => member.id === id));
    const backEpochMs = Math.min(epochMs(), ...members.flatMap(({ name }) => startsOf(name).at(-1)?.epochMs ?? []));
    host.announce({ type: "unseen-loss", node, backEpochMs });
  }

  async #read({ replayer }: Replica): Promise<AvailabilityRecord> {
    if (this.#gapEpochMs === undefined) return await runInSlices(replayer.readRecord());
    const text = "The availability record of this node is catching up after an internal error. Try again in a moment.";
    throw new SystoleError("observer-disabled", text);
  }
}

function now(): number {
  return Math.round(epochMs());
}

function identityOf(config: NodeConfig, started: Mark) {
  return {
    self: config.self.id,
    name: config.self.name,
    nameOf: (id: number): string => nodeName(config.nodes, id),
    detectionTimeoutMs: config.detectionTimeoutMs,
    startedEpochMs: started.epochMs,
    lastRunEpochMs: started.earliestEpochMs,
  };
}

/** Redacts the text of a mark, and only then truncates it, because the redaction must see each secret whole. */
function redacted(mark: Mark, { secrets }: RecorderDeps): Mark {
  return "text" in mark ? { ...mark, text: secrets.redact(mark.text).slice(0, MAX_MARK_TEXT) } : mark;
}

/**
 * The mark for this start of the node. After a reboot it has the time of the boot, because no service has run since.
 */
function startedMark(stored: readonly Mark[], { config, lastEventEpochMs }: RecorderDeps): Mark {
  const node = config.self.name;
  const boot = containerBootId();
  const previous = stored.filter((mark) => mark.kind === "started").findLast((mark) => mark.node === node);
  const isReboot = previous !== undefined && previous.boot !== "" && boot !== "" && previous.boot !== boot;

  const lastRunEpochMs = Math.round(Math.max(lastEventEpochMs, stored.at(-1)?.epochMs ?? 0));
  const bootEpochMs = Math.round(epochMs() - 1_000 * uptime());
  // A container has the uptime of its machine.
  const atEpochMs = isReboot && bootEpochMs > lastRunEpochMs ? bootEpochMs : now();
  const times = { earliestEpochMs: Math.min(lastRunEpochMs, atEpochMs), epochMs: atEpochMs };
  return { kind: "started", node, boot, ...times, ...(isReboot ? { isReboot } : {}) };
}
