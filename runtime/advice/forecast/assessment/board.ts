// Holds the latest readiness assessment that this node has received. Each node decides for itself whether that is still
// current, so no stale verdict remains if the assessing node is lost or slow. The faults stay until the next
// assessment.

import type { Element } from "../../../kernel/cib/element.ts";
import { compareVersions, versionOf } from "../../../kernel/cib/version.ts";
import type { CibVersion, QuorumState } from "../../../kernel/messages.ts";
import { type Fault, MAX_FAULTS, type Readiness } from "../../../model/status/readiness-schema.ts";
import type { Basis, Publication } from "../../../protocol/peer/readiness.ts";
import { faultKey, NOT_ASSESSED } from "../readiness.ts";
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
    if (publication.readiness.isCurrent) this.#faults = publication.readiness.faults;
  }

  /** Adds the faults that another member knows. True if one of them is new. */
  adopt(faults: readonly Fault[]): boolean {
    const known = new Set(this.#faults.map(faultKey));
    const added = faults.filter((fault) => !known.has(faultKey(fault)));
    this.#faults = [...this.#faults, ...added].slice(0, MAX_FAULTS);
    return added.length > 0;
  }

  /** The faults of the last assessment, even if it is outdated. */
  get faults(): readonly Fault[] {
    return this.#faults;
  }

  get readiness(): Readiness {
    const outdated = { ...NOT_ASSESSED, faults: this.#faults };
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
