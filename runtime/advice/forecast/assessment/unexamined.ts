// Keeps the faults that an assessment could not look for. A fault ends when an examination finds it gone, or when the
// configuration no longer asks for its failover: the service is deleted or disabled, or the node is removed or banned.

import { configurationAt } from "../../../model/cib/configuration.ts";
import { type Moment, momentAt } from "../../../model/cib/moment.ts";
import { type ConfiguredResource, isDisabled } from "../../../model/cib/resources.ts";
import { commandLine } from "../../../model/command-line.ts";
import { leasedResources } from "../../../model/records/planned-work.ts";
import { targetsOn } from "../../../model/records/preflight/targets.ts";
import { isChecked, preflightOf, primitivesById } from "../../../model/records/preflight.ts";
import { FAILOVER_FAILS, type Fault, MISSING_FILE } from "../../../model/status/readiness-schema.ts";
import { localZone } from "../../../os/time-zone.ts";
import { readCluster } from "../../../services/scheduler/read.ts";
import { Comparisons, DATA_OWNER, OTHER_FILESYSTEM } from "../../standbys/comparisons.ts";
import { cached, LocalData } from "../../standbys/local-data.ts";
import { isAwayAsPlanned } from "../causes.ts";
import { scheduleOptions } from "../failover.ts";
import type { Snapshot } from "../predict.ts";
import { connectedRemotes, fencedRemotes } from "../remote-nodes.ts";
import { membersOf } from "../survivors.ts";
import { isBusy, type WhatIfReport } from "../types.ts";
import { faultKey } from "./confirmations.ts";

/** Those of `snapshot.knownFaults` that are not among `found` only because nothing has looked for them. */
export function unexaminedFaults(snapshot: Snapshot, predicted: WhatIfReport, found: readonly Fault[]): Fault[] {
  const keys = new Set(found.map(faultKey));
  const missing = snapshot.knownFaults?.filter((fault) => !keys.has(faultKey(fault))) ?? [];
  if (missing.length === 0) return [];

  const coverage = new Coverage(snapshot, predicted);
  return missing.filter((fault) => coverage.misses(fault));
}

/** What one assessment has examined. */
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
    this.#nodes = [...new Set([...this.#online, ...[...nodes, ...fencedRemotes(cib)].map(({ name }) => name)])];
    this.#data = new LocalData(cib, this.#moment);
    this.#files = new Comparisons(cib, this.#moment, this.#online);

    const leased = new Set(leasedResources(cib, epochMs));
    const primitives = [...primitivesById(configurationAt(cib, this.#moment)).values()];
    this.#services = primitives.filter((resource) => !isDisabled(resource) || leased.has(resource.id));
  }

  misses({ code, node, text, command }: Fault): boolean {
    if (node === undefined || !this.#nodes.includes(node)) return false;

    // A fault names its resources only in its text, or in its command.
    const words = new Set(text.split(/,? /));
    const services = this.#services.filter((resource) => this.#data.mayRun(resource, node));
    const named = services.filter(({ id }) => words.has(id));
    switch (code) {
      case "preflight":
      case "restart":
        return named.some((resource) => !this.#hasChecked(resource, node));
      case "local-data":
      case "mount-not-tied":
        return named.some((resource) => this.#lacksPair(resource, node, "data"));
      case MISSING_FILE:
      case DATA_OWNER:
      case OTHER_FILESYSTEM:
        return named.some((one) => command === commandLine("compare", one.id) && this.#lacksPair(one, node, "files"));
      case FAILOVER_FAILS:
      case "capacity":
      case "replication":
        return this.#isLossObscured(node);
      default:
        return false;
    }
  }

  #hasChecked({ id }: ConfiguredResource, node: string): boolean {
    return this.#online.includes(node) && isChecked(preflightOf(this.#snapshot.report.cib, id, node, this.#moment));
  }

  /** A finding needs the surveys of two nodes: this one and another, with the service active on one of them. */
  #lacksPair(resource: ConfiguredResource, node: string, subject: "data" | "files"): boolean {
    const others = this.#nodes.filter((other) => other !== node && this.#data.mayRun(resource, other));
    if (others.length === 0) return false;

    const active = this.#files.activeNodes(resource);
    const lists = (name: string): boolean => {
      const survey = this.#data.surveyOf(resource, name);
      return subject === "files" ? survey?.files !== undefined : (survey?.data.length ?? 0) > 0;
    };
    const isListed = [node, ...others].some(lists);
    const hasLooked = (name: string): boolean => {
      if (!this.#hasChecked(resource, name)) return false;
      // Where the service runs, the result of the check is published before the survey.
      if (subject === "data") return !isListed || !active.includes(name) || lists(name);
      return (!isListed || lists(name)) && this.#targetsOn(name).get(resource.id)?.isPaused !== true;
    };

    return !hasLooked(node) || !(active.includes(node) ? others : active).some(hasLooked);
  }

  /** A loss that is fatal anyway, because of an outage, a standby or maintenance, shows no defect. */
  #isLossObscured(node: string): boolean {
    const loss = this.#predicted.losses.find((one) => one.node === node);
    if (loss === undefined || loss.cause === "outage" || isBusy(this.#predicted)) return true;
    if (loss.cause !== "planned") return false;

    const cluster = readCluster(
      this.#snapshot.report.cib,
      scheduleOptions({ ...this.#snapshot, moment: this.#moment }),
    );
    return this.#nodes.some((name) => isAwayAsPlanned(cluster, name));
  }
}
