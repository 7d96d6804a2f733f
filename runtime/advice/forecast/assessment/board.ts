// Holds the latest readiness assessment that this node has received. Each node decides for itself whether that is still
// current, so no stale verdict remains if the assessing node is lost or slow. The faults stay until the next
// assessment.

import type { Element } from "../../../kernel/cib/element.ts";
import { compareVersions, versionOf } from "../../../kernel/cib/version.ts";
import type { CibVersion, QuorumState } from "../../../kernel/messages.ts";
import { type Fault, faultKey, MAX_FAULTS, type Readiness } from "../../../model/status/readiness-schema.ts";
import type { Basis, Publication } from "../../../protocol/peer/readiness.ts";
import { NOT_ASSESSED } from "../readiness.ts";
import { differsForAssessment, viewKey } from "./basis.ts";

export interface ClusterState {
  readonly cib: Element;
  readonly standing: QuorumState | undefined;
}

/** Adds the elapsed time to the age of a current assessment. */
export function aged(readiness: Readiness, elapsedMs: number): Readiness {
  return readiness.isCurrent ? { ...readiness, ageMs: Math.round((readiness.ageMs ?? 0) + elapsedMs) } : readiness;
}

export class ReadinessBoard {
  readonly #cluster: ClusterState;
  readonly #nowMs: () => number;
  #cib: Element;
  #view: string;
  /** The CIB version of the last change that has outdated the assessment. */
  #since: CibVersion;
  #latest: (Publication & { readonly receivedMs: number }) | undefined;
  #faults: readonly Fault[] = [];
  #hasAssessment = false;

  constructor(cluster: ClusterState, nowMs: () => number) {
    this.#cluster = cluster;
    this.#nowMs = nowMs;
    this.#cib = cluster.cib;
    this.#view = viewKey(cluster.standing);
    this.#since = versionOf(cluster.cib);
  }

  /** Call on every change of the cluster. True if it outdates the assessment. */
  track(): boolean {
    const { cib, standing } = this.#cluster;
    const view = viewKey(standing);
    const version = versionOf(cib);
    // A node that joins may adopt a lower version.
    const matters =
      view !== this.#view || compareVersions(version, this.#since) < 0 || differsForAssessment(this.#cib, cib);

    this.#cib = cib;
    this.#view = view;
    if (matters) this.#since = version;
    return matters;
  }

  /** The view and the CIB version on which an assessment that is made now rests. */
  get basis(): Basis {
    return { view: this.#view, version: versionOf(this.#cib) };
  }

  receive(publication: Publication): void {
    this.#latest = { ...publication, receivedMs: this.#nowMs() };
    if (!publication.readiness.isCurrent) return;
    this.#faults = publication.readiness.faults;
    this.#hasAssessment = true;
  }

  /** Takes the faults that the list of problems has. True if they differ from the known ones. */
  adopt(faults: readonly Fault[]): boolean {
    const known = new Set(this.#faults.map(faultKey));
    if (known.size === faults.length && faults.every((fault) => known.has(faultKey(fault)))) return false;

    this.#faults = faults.slice(0, MAX_FAULTS);
    return true;
  }

  /** The faults of the last assessment, even if it is outdated. */
  get faults(): readonly Fault[] {
    return this.#faults;
  }

  get readiness(): Readiness {
    const outdated = { ...NOT_ASSESSED, faults: this.#faults, ...(!this.#hasAssessment && { isFirst: true }) };
    if (this.#latest === undefined) return outdated;

    const { basis, readiness, receivedMs, validForMs } = this.#latest;
    const elapsedMs = this.#nowMs() - receivedMs;
    const isCurrent =
      readiness.isCurrent &&
      basis.view === this.#view &&
      compareVersions(basis.version, this.#since) >= 0 &&
      elapsedMs <= validForMs;
    return isCurrent ? aged(readiness, elapsedMs) : outdated;
  }
}
