// Connects the readiness assessment to a running node: one member computes it, and sends it to all.

import { withRedactedTexts } from "../../client/redacted.ts";
import type { Snapshot } from "../../client/what-if/predict.ts";
import type { NodeId } from "../../kernel/membership/view.ts";
import { MAX_READINESS_CHARACTERS, type Readiness } from "../../model/status/readiness-schema.ts";
import type { NodeConfig } from "../../node/config/config.ts";
import type { Redactor } from "../../node/diagnostics/redactor.ts";
import type { NodeHost } from "../../node/node-host.ts";
import { collectObservations, type MemberObservation } from "../../node/rpc/observations.ts";
import { errorText } from "../../os/errors.ts";
import type { Log } from "../../os/log.ts";
import { realTimers } from "../../os/timers.ts";
import type { StatusReport } from "../../protocol/control/schema.ts";
import type { Publication } from "../../protocol/peer/readiness.ts";
import { fencingBoard } from "../fencing-board.ts";
import { Announcements } from "./announcements.ts";
import { Assessor } from "./assessor.ts";
import { ReadinessBoard } from "./board.ts";
import { computeReadiness } from "./compute.ts";

export interface ReadinessServiceDeps {
  readonly host: NodeHost;
  readonly config: NodeConfig;
  readonly redactor: Redactor;
  readonly log: Log;
  readonly report: () => Promise<StatusReport>;
}

export class ReadinessService {
  readonly #deps: ReadinessServiceDeps;
  readonly #board: ReadinessBoard;
  readonly #assessor: Assessor;
  readonly #announcements = new Announcements();
  readonly #stopListening: () => void;

  constructor(deps: ReadinessServiceDeps) {
    const { host, config, log } = deps;
    this.#deps = deps;
    this.#board = new ReadinessBoard(host, realTimers.nowMs);
    this.#assessor = new Assessor({
      cluster: host,
      timers: realTimers,
      isResponsible: () => this.#responsibleNode() === config.self.id,
      isBusy: () => host.transition !== undefined || host.stopping,
      basis: () => this.#board.basis,
      snapshot: () => this.#snapshot(),
      assess: (snapshot, signal) => this.#assess(snapshot, signal),
      publish: (publication, snapshot) => this.#publish(publication, snapshot),
      onError: (error) => {
        const text = `The readiness assessment has failed (${errorText(error)}). Failovers are not affected. "systole what-if" computes it in the command.`;
        log.write("warn", text, { code: "planner" });
      },
    });

    host.rpc.serve("readiness", async (publication) => this.#receive(publication));
    host.rpc.serve("reassess", async () => {
      this.#assessor.pollSoon();
      return {};
    });
    this.#stopListening = host.events.listen({
      event: () => undefined,
      changed: () => {
        if (this.#board.track()) this.#assessor.outdated();
      },
    });
  }

  get current(): Readiness {
    return this.#board.readiness;
  }

  observe(): Promise<MemberObservation[]> {
    const { host, config } = this.#deps;
    const nameOf = (id: NodeId): string => config.nodes.find((node) => node.id === id)?.name ?? `node ${id}`;
    return collectObservations(host.rpc, host.standing?.view, nameOf);
  }

  /** Call when the members have read their fence devices. */
  devicesRead(): void {
    const node = this.#responsibleNode();
    if (node !== undefined) void this.#deps.host.rpc.call(node, "reassess", {});
  }

  close(): void {
    this.#stopListening();
    this.#assessor.stop();
  }

  #responsibleNode(): NodeId | undefined {
    const { standing } = this.#deps.host;
    return standing?.established === true ? standing.coordinator : undefined;
  }

  async #snapshot(): Promise<Snapshot | undefined> {
    const members = await this.observe();
    const { standing, readiness: _, ...report } = await this.#deps.report();
    if (standing === undefined) return undefined;

    const powers = members.map((member) => member.powers);
    return {
      report: { ...report, standing },
      observations: members.map(({ observation }) => observation),
      board: fencingBoard(report.nodes, powers, report.cib),
      events: [],
    };
  }

  /** The texts reach alerts and read-only users. They are cut after the redaction, which must see each secret whole. */
  async #assess(snapshot: Snapshot, signal: AbortSignal): Promise<Readiness> {
    const readiness = await computeReadiness(snapshot, signal);
    const redact = await this.#deps.redactor.textRedactor(snapshot.report.cib);
    return withRedactedTexts(readiness, (text) => redact(text).slice(0, MAX_READINESS_CHARACTERS));
  }

  #publish(publication: Publication, { report, observations = [] }: Snapshot): void {
    const { host } = this.#deps;
    const { members } = report.standing.view;
    for (const member of members) void host.rpc.call(member.id, "readiness", publication);

    const isComplete = observations.length === members.length && publication.readiness.verdict !== "unknown";
    const change = this.#announcements.next(publication.readiness, isComplete);
    if (change !== undefined) host.announceRisk(change);
  }

  #receive(publication: Publication): object {
    // The age alone is no change, or an idle cluster would wake its watchers at every poll.
    const shown = (): string => JSON.stringify({ ...this.current, ageMs: undefined });
    const before = shown();
    this.#board.receive(publication);
    if (shown() !== before) this.#deps.host.events.changed();
    return {};
  }
}
