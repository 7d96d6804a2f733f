// Carries over the faults of the last readiness assessment that the new one could not look for, as when their node is
// offline. A fault ends only when an examination finds it gone, or when the configuration stops asking for that
// failover: the service or device is deleted or disabled, or the node is removed or banned.
//
// Suppose that n2 lacks a program, and goes offline. If the fault ended then, it would page somebody again when n2
// returns. See "The end of a problem" in docs/internals/forecast.md.

import { configurationAt } from "../../../model/cib/configuration.ts";
import { type Moment, momentAt } from "../../../model/cib/moment.ts";
import { propertiesOf } from "../../../model/cib/properties.ts";
import { remoteNodes } from "../../../model/cib/remote-nodes.ts";
import { baseId, type ConfiguredResource, isDisabled } from "../../../model/cib/resources.ts";
import { findNodeState } from "../../../model/cib/status-section.ts";
import { commandLine } from "../../../model/command-line.ts";
import { leasedResources } from "../../../model/records/planned-work.ts";
import { cached, LocalData } from "../../../model/records/preflight/local-data.ts";
import { presencesIn, targetsOn } from "../../../model/records/preflight/targets.ts";
import { isChecked, preflightOf, primitivesById } from "../../../model/records/preflight.ts";
import { recordsIn } from "../../../model/records/proofs.ts";
import { type Fault, faultKey } from "../../../model/status/readiness-schema.ts";
import { localZone } from "../../../os/time-zone.ts";
import { rateReading } from "../../../protocol/peer/power-status.ts";
import { mayCall } from "../../../services/fencer/callers.ts";
import { serves } from "../../../services/fencer/devices.ts";
import { levelsFor } from "../../../services/fencer/fence.ts";
import { readCluster } from "../../../services/scheduler/read.ts";
import { Comparisons } from "../../standbys/comparisons.ts";
import { vetoesIn } from "../../standbys/vetoes.ts";
import type { FAULTS } from "../../table/failover.ts";
import { isAwayAsPlanned } from "../causes.ts";
import { scheduleOptions } from "../failover.ts";
import { mustBeOn } from "../fencing.ts";
import type { Snapshot } from "../predict.ts";
import { connectedRemotes, fencedRemotes } from "../remote-nodes.ts";
import { membersOf } from "../survivors.ts";
import { isBusy, type NodeLoss, type WhatIfReport } from "../types.ts";

/**
 * What a fault is about. A fault names its resources, devices and further nodes only in its text, or in its command.
 */
interface Subject {
  readonly node: string;
  readonly command: string;
  readonly isNamed: (name: string) => boolean;
}

/** Whether the assessment has failed to examine a part of the subject, so that the fault must be kept. */
type Rule = (coverage: Coverage, subject: Subject) => boolean;

const missesAnything: Rule = (coverage) => coverage.missesAnything();
const missesNothing: Rule = () => false;

/** A new code does not compile without a rule. */
const RULES: Readonly<Record<keyof typeof FAULTS | "patch-halted" | "disk-low", Rule>> = {
  preflight: (coverage, subject) => coverage.missesCheck(subject),
  restart: (coverage, subject) => coverage.missesCheck(subject),
  "file-edited": (coverage, subject) => coverage.missesCheck(subject),
  "local-data": (coverage, subject) => coverage.missesData(subject),
  "mount-not-tied": (coverage, subject) => coverage.missesData(subject),
  "missing-file": (coverage, subject) => coverage.missesFiles(subject),
  "data-owner": (coverage, subject) => coverage.missesFiles(subject),
  "other-filesystem": (coverage, subject) => coverage.missesFiles(subject),
  "drill-failed": (coverage, subject) => coverage.missesDrill(subject),
  "fence-device": (coverage, subject) => coverage.missesReading(subject),
  arbiter: (coverage, subject) => coverage.missesArbiter(subject),
  "clock-skew": (coverage, subject) => coverage.missesClock(subject),
  veto: (coverage, subject) => coverage.missesVeto(subject),
  capacity: (coverage, subject) => coverage.missesPlacement(subject),
  replication: (coverage, subject) => coverage.missesPlacement(subject, REPLICA_DOUBTS),
  "failover-fails": (coverage, subject) => coverage.missesLoss(subject),
  "disk-low": (coverage, subject) => coverage.missesNode(subject),
  // These are always examined: every view has the vote of the quorum device, and the CIB shows the other two.
  "quorum-device": missesNothing,
  "patch-halted": missesNothing,
  "maintenance-overdue": missesNothing,
  "fence-loop": missesNothing,
  "failover-at-risk": missesAnything,
};
const RULES_BY_CODE: ReadonlyMap<string, Rule> = new Map(Object.entries(RULES));

const REPLICA_DOUBTS = ["candidates-unknown", "replica-unready"];

/** The faults of `snapshot.knownFaults` that are absent from `found` only because nothing has looked for them. */
export function unexaminedFaults(snapshot: Snapshot, predicted: WhatIfReport, found: readonly Fault[]): Fault[] {
  const keys = new Set(found.map(faultKey));
  const missing = snapshot.knownFaults?.filter((fault) => !keys.has(faultKey(fault))) ?? [];
  if (missing.length === 0) return [];

  const coverage = new Coverage(snapshot, predicted);
  return missing.filter((fault) => coverage.misses(fault));
}

/** What one assessment has examined. Each `misses…` method tells whether the subject of a fault was left out. */
class Coverage {
  readonly #snapshot: Snapshot;
  readonly #predicted: WhatIfReport;
  readonly #moment: Moment;
  readonly #nodes: readonly string[];
  readonly #online: readonly string[];
  /** The primitives that are enabled, or that a command has stopped for a moment. */
  readonly #services: readonly ConfiguredResource[];
  readonly #data: LocalData;
  readonly #files: Comparisons;
  readonly #targetsOn = cached((node) => targetsOn(this.#snapshot.report.cib, node, this.#moment));

  constructor(snapshot: Snapshot, predicted: WhatIfReport) {
    const { cib, nodes, epochMs } = snapshot.report;
    this.#snapshot = snapshot;
    this.#predicted = predicted;
    this.#moment = momentAt(epochMs, localZone);
    this.#online = [...membersOf(snapshot.report), ...connectedRemotes(cib)].map(({ name }) => name);
    this.#data = new LocalData(cib, this.#moment);
    this.#files = new Comparisons(cib, this.#moment, this.#online);

    const leased = new Set(leasedResources(cib, epochMs));
    const primitives = [...primitivesById(configurationAt(cib, this.#moment)).values()];
    this.#services = primitives.filter((resource) => !isDisabled(resource) || leased.has(resource.id));

    const guests = [...remoteNodes(cib).values()].filter(({ host }) => this.#services.some(({ id }) => id === host));
    const expected = [...nodes, ...fencedRemotes(cib), ...guests].map(({ name }) => name);
    this.#nodes = [...new Set([...this.#online, ...expected])];
  }

  misses({ code, node, text, command }: Fault): boolean {
    if (node !== undefined && !this.#nodes.includes(node)) return false;

    const words = new Set(text.split(/[,:]|\.? |\.$/));
    const rule = RULES_BY_CODE.get(code) ?? missesAnything;
    return rule(this, { node: node ?? "", command, isNamed: (name) => words.has(name) });
  }

  /** For a fault of a later release, whose subject is not known. */
  missesAnything(): boolean {
    const { verdict, offlineNodes } = this.#predicted;
    return verdict !== "survives" || offlineNodes.length > 0;
  }

  missesCheck(subject: Subject): boolean {
    return this.#servicesOf(subject).some((resource) => !this.#hasChecked(resource, subject.node));
  }

  missesData(subject: Subject): boolean {
    return this.#servicesOf(subject).some((resource) => this.#lacksPair(resource, subject.node, "data"));
  }

  missesFiles(subject: Subject): boolean {
    const compared = this.#servicesOf(subject).filter(({ id }) => subject.command === commandLine("compare", id));
    return compared.some((resource) => this.#lacksPair(resource, subject.node, "files"));
  }

  /** Only the checks of its node tell whether a recorded failure still holds. */
  missesDrill({ node, isNamed }: Subject): boolean {
    const primitives = recordsIn(this.#snapshot.report.cib)
      .filter(
        ({ id, results }) =>
          isNamed(id) && results.some((result) => result.node === node && result.failure !== undefined),
      )
      .flatMap((record) => record.primitives);
    return this.missesCheck({ node, command: "", isNamed: (id) => primitives.includes(id) });
  }

  /** Each named device must have been read from the members that are online or named. */
  missesReading({ node, isNamed }: Subject): boolean {
    const { report, board } = this.#snapshot;
    if (!propertiesOf(report.cib, this.#moment).fencingEnabled) return false;

    const levels = levelsFor(report.cib, node, (device) => serves(device, node), this.#moment);
    const devices = levels.flatMap((level) => level.map(({ device }) => device)).filter(({ id }) => isNamed(id));
    if (devices.length === 0) return false;

    // Only a node that runs and responds shows that a device would switch another machine.
    const loss = this.#lossOf(node);
    const member = report.nodes.find(({ name }) => name === node);
    if (loss === undefined || board === undefined || (member && !board.readers.includes(node))) return true;

    const input = { report, moment: this.#moment };
    const statuses = board.nodes.find(({ name }) => name === node)?.devices;
    const readers = report.nodes.map(({ name }) => name).filter((name) => this.#online.includes(name) || isNamed(name));
    const isRead = (device: string, reader: string): boolean => {
      const reading = statuses?.find(({ id }) => id === device)?.readings.find(({ from }) => from === reader);
      const rating = reading ? rateReading(reading, mustBeOn(input, device, member ?? { name: node })) : "skipped";
      // A failing level is no fault if an earlier level works, so then any reading counts.
      return rating === "works" || (rating !== "skipped" && loss.fencing.code === "ready");
    };
    return devices.some((device) =>
      readers.some((reader) => mayCall(reader, device, node, "off") && !isRead(device.id, reader)),
    );
  }

  missesArbiter(subject: Subject): boolean {
    if (this.#snapshot.report.arbiter === undefined) return false;
    return this.#observationsOf(subject).some((observation) => observation?.reachesArbiter === undefined);
  }

  missesClock(subject: Subject): boolean {
    return this.#observationsOf(subject).includes(undefined);
  }

  missesNode({ node }: Subject): boolean {
    return this.#nodes.includes(node) && !this.#online.includes(node);
  }

  /**
   * A primary is asked for its veto only about running replicas, and not in maintenance. A new refusal becomes a fault
   * only after a minute, so the old fault is kept until then.
   */
  missesVeto(subject: Subject): boolean {
    const { cib } = this.#snapshot.report;
    const { node } = subject;
    return this.#servicesOf(subject).some((resource) => {
      const primaries = this.#files.activeNodes(resource);
      if (primaries.includes(node)) return false;

      const isReplica =
        this.#online.includes(node) && presencesIn(findNodeState(cib, node)).get(resource.id) === "running";
      const isAsked = primaries.some((primary) => this.#targetsOn(primary).get(resource.id)?.isPaused !== true);
      const isRefused = vetoesIn(cib).some((veto) => veto.resource === resource.id && veto.target === node);
      return !isReplica || !isAsked || isRefused;
    });
  }

  /**
   * Whether a fault of capacity or replication was left unexamined. The prediction finds those only if the other nodes
   * can act after the loss, and none is offline. `doubts`: the codes of the doubts that leave the question open
   * although the loss is survived.
   */
  missesPlacement(subject: Subject, doubts: readonly string[] = []): boolean {
    if (this.#namedServices(subject).length === 0) return false;

    const loss = this.#lossOf(subject.node);
    if (loss === undefined || this.missesLoss(subject)) return true;
    if (loss.isSurvived) return loss.doubts.some(({ code }) => doubts.includes(code));

    const isParalyzed = loss.quorum.code !== "kept" || !["ready", "disabled"].includes(loss.fencing.code);
    return isParalyzed || this.#predicted.offlineNodes.length > 0;
  }

  /**
   * The prediction of a loss cannot show a defect if the loss is fatal anyway, because of an outage, a standby or
   * maintenance. Nor can it for a service that is down already.
   */
  missesLoss(subject: Subject): boolean {
    const loss = this.#lossOf(subject.node);
    if (loss === undefined || loss.cause === "outage" || isBusy(this.#predicted)) return true;
    if (this.#namedServices(subject).some((resource) => this.#isDown(resource))) return true;
    if (loss.cause !== "planned") return false;

    const cluster = readCluster(
      this.#snapshot.report.cib,
      scheduleOptions({ ...this.#snapshot, moment: this.#moment }),
    );
    return this.#nodes.some((name) => isAwayAsPlanned(cluster, name));
  }

  #lossOf(node: string): NodeLoss | undefined {
    return this.#predicted.losses.find((loss) => loss.node === node);
  }

  /** The services that the fault names, and that may run on some node. */
  #namedServices({ isNamed }: Subject): ConfiguredResource[] {
    const named = this.#services.filter(({ id }) => isNamed(id));
    return named.filter((resource) => this.#nodes.some((node) => this.#data.mayRun(resource, node)));
  }

  /** The named services that may run on the node of the fault. */
  #servicesOf(subject: Subject): ConfiguredResource[] {
    return this.#namedServices(subject).filter((resource) => this.#data.mayRun(resource, subject.node));
  }

  /** The observation of each member that the fault names. It is undefined for a member that is offline or silent. */
  #observationsOf({ isNamed }: Subject) {
    const { report, observations = [] } = this.#snapshot;
    const named = report.nodes.filter(({ name }) => isNamed(name));
    return named.map(({ name }) => observations.find(({ node }) => node === name));
  }

  /** A disabled service is among the services only while a command has stopped it for a moment. */
  #isDown(resource: ConfiguredResource): boolean {
    return isDisabled(resource) || this.#predicted.alreadyDown.some((id) => baseId(id) === resource.id);
  }

  #hasChecked({ id }: ConfiguredResource, node: string): boolean {
    return this.#online.includes(node) && isChecked(preflightOf(this.#snapshot.report.cib, id, node, this.#moment));
  }

  /**
   * Whether a comparison lacks one of its two surveys (lists of data paths or files). It needs that of `node` and that
   * of another node, and the service must be active on one of the two.
   */
  #lacksPair(resource: ConfiguredResource, node: string, subject: "data" | "files"): boolean {
    const others = this.#nodes.filter((other) => other !== node && this.#data.mayRun(resource, other));
    if (others.length === 0) return false;

    const active = this.#files.activeNodes(resource);
    const lists = (name: string): boolean => {
      const survey = this.#data.surveyOf(resource, name);
      return subject === "files" ? survey?.files !== undefined : (survey?.data.length ?? 0) > 0;
    };
    const isListed = [node, ...others].some(lists);
    // Whether the node's check is current, and has listed what the other nodes list.
    const hasLooked = (name: string): boolean => {
      if (!this.#hasChecked(resource, name)) return false;
      // Where the service runs, the result of the check is published before the survey.
      if (subject === "data") return !isListed || !active.includes(name) || lists(name);
      return (!isListed || lists(name)) && this.#targetsOn(name).get(resource.id)?.isPaused !== true;
    };

    return !hasLooked(node) || !(active.includes(node) ? others : active).some(hasLooked);
  }
}
