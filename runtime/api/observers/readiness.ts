// Connects the readiness assessment, which predicts whether the cluster survives the loss of a node, to a running node.
// The coordinator computes it, and sends it to all members. A fault is a problem that endangers a failover.
//
// The parts are in advice/forecast/assessment/. The assessor decides when to compute, and the board holds the latest
// result on each node. Confirmations hold back a new fault until it has lasted. The alerts keep the faults in their list
// of problems, from which they return after a restart.

import { Assessor, POLL_MS } from "../../advice/forecast/assessment/assessor.ts";
import { ReadinessBoard } from "../../advice/forecast/assessment/board.ts";
import type { Confirmations } from "../../advice/forecast/assessment/confirmations.ts";
import type { Snapshot } from "../../advice/forecast/predict.ts";
import { NOT_ASSESSED } from "../../advice/forecast/readiness.ts";
import { FAULTS } from "../../advice/table/failover.ts";
import { withRedactedTexts } from "../../client/redacted.ts";
import type { NodeId } from "../../kernel/membership/view.ts";
import { privateNameRedactor } from "../../model/records/preflight/private-names.ts";
import { hasRunningRetry } from "../../model/records/retries.ts";
import { faultKey, MAX_READINESS_CHARACTERS, type Readiness } from "../../model/status/readiness-schema.ts";
import { nodeName } from "../../model/values/wording.ts";
import type { NodeConfig } from "../../node/config/config.ts";
import type { Redactor } from "../../node/diagnostics/redactor.ts";
import type { NodeHost } from "../../node/node-host.ts";
import type { ObserverScope } from "../../node/observers.ts";
import { collectObservations } from "../../node/rpc/observations.ts";
import type { StatusReport } from "../../protocol/control/schema.ts";
import type { Publication } from "../../protocol/peer/readiness.ts";
import { knownFaults, type ProblemEntry } from "../../services/alerts/problems/list.ts";
import { fencingBoard } from "../fencing-board.ts";
import type { JobRunner } from "./job-runner.ts";

/** The codes of the faults that planned work is expected to cause. */
const EXPECTED = Object.entries(FAULTS).flatMap(([code, row]) => ("followsPlannedWork" in row ? code : []));

export interface ReadinessServiceDeps {
  readonly host: NodeHost;
  readonly config: NodeConfig;
  readonly redactor: Redactor;
  readonly jobs: JobRunner;
  /** The assessment that this node shows has changed. */
  readonly onChange: () => void;
  readonly report: () => Promise<StatusReport>;
}

export class ReadinessService {
  readonly #deps: ReadinessServiceDeps;
  readonly #board: ReadinessBoard;
  readonly #assessor: Assessor;
  readonly #scope: ObserverScope;
  /** Only on the node that assesses. */
  #confirmations: Confirmations | undefined;
  /** Identifies the faults that the list of problems had at the last look. */
  #listed = "";

  constructor(scope: ObserverScope, deps: ReadinessServiceDeps) {
    const { host, config } = deps;
    this.#scope = scope;
    this.#deps = deps;
    this.#board = new ReadinessBoard(host, scope.timers.nowMs);
    this.#assessor = new Assessor({
      cluster: host,
      timers: scope.timers,
      isResponsible: () => this.#responsibleNode() === config.self.id,
      // Only running actions count. In a crash loop, a transition exists nearly all the time, but only waits for a
      // backoff.
      isBusy: () => (host.machine.transition !== undefined && host.machine.inFlight.length > 0) || host.stopping,
      basis: () => this.#board.basis,
      snapshot: () => this.#snapshot(),
      assess: (snapshot, signal) => this.#assess(snapshot, signal),
      publish: (publication, snapshot) => this.#publish(publication, snapshot),
      dueInMs: () => this.#confirmations?.dueInMs,
      onError: scope.fail,
    });
    scope.onClose(() => this.#close());

    scope.serve(host.rpc, "readiness", (publication) => this.#receive(publication));
    // Only nodes below `FEATURES.problemList` ask this.
    scope.serve(host.rpc, "faults", () => ({ faults: this.#board.faults }));
    scope.serve(host.rpc, "reassess", async () => {
      await this.#assessor.pollSoon();
      return {};
    });
    scope.listen({
      changed: () => {
        if (this.#responsibleNode() !== config.self.id) this.#confirmations = undefined;
        if (this.#board.track()) this.#assessor.outdated();
      },
      problemsChanged: (entries) => this.#adopt(entries) && deps.onChange(),
    });
    this.#adopt(host.machine.problemEntries);
    this.#assessor.outdated();
  }

  get current(): Readiness {
    return this.#board.readiness;
  }

  /** Call when the members have read their fence devices. Resolves when no older assessment is shown any more. */
  async devicesRead(): Promise<void> {
    const node = this.#responsibleNode();
    if (node !== undefined) await this.#deps.host.rpc.call(node, "reassess", {});
  }

  /** Withdraws the verdict from the other members, which would show it until it expires. */
  #close(): void {
    const { host, config } = this.#deps;
    this.#assessor.stop();
    if (host.stopping || this.#responsibleNode() !== config.self.id) return;

    const publication = { basis: this.#board.basis, validForMs: POLL_MS, readiness: NOT_ASSESSED };
    host.rpc.callAll("readiness", publication).catch(this.#scope.fail);
  }

  /** The node that assesses: the coordinator. Undefined while a new view forms. */
  #responsibleNode(): NodeId | undefined {
    const { standing } = this.#deps.host;
    return standing?.established === true ? standing.coordinator : undefined;
  }

  /** Takes over the faults of the list of problems. Returns whether they are news. */
  #adopt(entries: readonly ProblemEntry[]): boolean {
    const faults = knownFaults(entries);
    const before = this.#listed;
    this.#listed = faults.map(faultKey).join();
    if (this.#listed === before || !this.#board.adopt(faults)) return false;

    this.#assessor.outdated();
    return true;
  }

  async #snapshot(): Promise<Snapshot | undefined> {
    const { host, config } = this.#deps;
    const { Confirmations } = await import("../../advice/forecast/assessment/confirmations.ts");
    this.#confirmations ??= new Confirmations(this.#scope.timers.nowMs, () => host.rpc.callAll("checkup", {}));
    await this.#confirmations.renewIfDue();

    const members = await collectObservations(host.rpc, host.standing?.view, (id) => nodeName(config.nodes, id));
    const { standing, readiness: _, ...report } = await this.#deps.report();
    if (standing === undefined) return undefined;

    const powers = members.map((member) => member.powers);
    return {
      report: { ...report, standing },
      observations: members.map(({ observation }) => observation),
      board: fencingBoard(report.nodes, powers, report.cib),
      events: [],
      knownFaults: this.#board.faults,
    };
  }

  /**
   * Computes an assessment and redacts its texts, which reach alerts and read-only users. They are truncated after the
   * redaction, which must see each secret whole.
   */
  async #assess({ report: { cib, ...report }, ...rest }: Snapshot, signal: AbortSignal): Promise<Readiness> {
    const readiness = await this.#deps.jobs.run({ name: "readiness", params: [report, rest] }, cib, signal);
    const redact = await this.#deps.redactor.textRedactor(cib);
    const hide = privateNameRedactor(cib);
    return withRedactedTexts(readiness, (text) => hide(redact(text)).slice(0, MAX_READINESS_CHARACTERS));
  }

  /** Sends an assessment to the members and to the alerts, with its unconfirmed faults set apart. */
  #publish(assessed: Publication, { report, observations = [] }: Snapshot): void {
    const { host } = this.#deps;
    const { members } = report.standing.view;
    const readiness = this.#confirmations?.sorted(assessed.readiness, this.#board.faults) ?? NOT_ASSESSED;
    const publication = { ...assessed, readiness };
    for (const { id } of members) this.#scope.run(() => host.rpc.call(id, "readiness", publication));

    const { isCurrent, verdict, faults, unconfirmed = [], text } = readiness;
    if (!isCurrent) return;

    // A retry hides the failure that it has cleared, until it fails again.
    const isComplete = observations.length === members.length && !hasRunningRetry(report.cib);
    const isConclusive = isComplete && verdict !== "unknown" && unconfirmed.length === 0;
    const expected = report.plannedWork === undefined ? [] : EXPECTED;
    host.announce({ type: "assessed", faults, expected, isConclusive, text });
  }

  #receive(publication: Publication): object {
    // The age alone is no change, or an idle cluster would wake its watchers at every poll.
    const shown = (): string => JSON.stringify({ ...this.current, ageMs: undefined });
    const before = shown();
    this.#board.receive(publication);
    if (shown() !== before) this.#deps.onChange();
    return {};
  }
}
