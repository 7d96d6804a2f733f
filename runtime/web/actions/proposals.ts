// Keeps previewed actions, so that exactly what was shown is applied, and at most once.

import { randomUUID } from "node:crypto";
import { Secrets } from "../../client/change/secrets.ts";
import type { Progress } from "../../client/change/types.ts";
import type { Cluster } from "../../client/mod.ts";
import { given } from "../../kernel/objects.ts";
import { errorText, refused, SystoleError } from "../../os/errors.ts";
import type { Feed } from "../feed.ts";
import { applyAction } from "./apply.ts";
import type { Action, ApplyRequest, Outcome, PreviewRequest, PreviewResponse } from "./contract.ts";
import { type Previewed, previewAction } from "./preview.ts";

/** Beyond this number, the oldest proposal that is not running is forgotten. */
const MAX_PROPOSALS = 64;
/** Longer than a cluster takes to settle. An action may hold a password, so it is not kept for long. */
const LIFETIME_MS = 30 * 60_000;

interface Proposal extends Previewed {
  readonly holder: string;
  readonly action: Action;
  readonly secrets: Secrets;
  /** Undefined until it is applied. */
  outcome?: Outcome;
}

export class Proposals {
  readonly #closing: AbortSignal;
  readonly #all = new Map<string, Proposal>();

  /** `closing` ends the waits for results. */
  constructor(closing: AbortSignal) {
    this.#closing = closing;
  }

  async preview(holder: string, request: PreviewRequest, feed: Feed): Promise<PreviewResponse> {
    const secrets = new Secrets();
    const previewed = await this.#connected(feed, holder, (cluster) => previewAction(cluster, request, secrets)).catch(
      (error: unknown) => {
        if (!(error instanceof SystoleError)) throw error;
        throw new SystoleError(error.code, secrets.redact(error.message), {
          details: error.details.map(secrets.redact),
        });
      },
    );
    const id = randomUUID();
    this.#all.set(id, { ...previewed, holder, action: request.action, secrets });
    setTimeout(() => this.#forget(id), LIFETIME_MS).unref();
    for (const old of this.#all.keys()) if (this.#all.size > MAX_PROPOSALS) this.#forget(old);
    return { ...previewed.preview, id };
  }

  /** Starts the action, unless an earlier call has. @throws SystoleError `not-confirmed` */
  apply(holder: string, { id, reason, confirmation }: ApplyRequest, feed: Feed): Outcome {
    const proposal = this.#find(holder, id);
    if (proposal === undefined)
      return { state: "stale", code: "stale", text: "This preview has expired.", details: [] };
    const wanted = proposal.preview.confirmation;
    if (confirmation !== wanted) throw refused("not-confirmed", `Nothing was done. To confirm, type ${wanted}.`);
    if (proposal.outcome === undefined) {
      proposal.outcome = { state: "running", text: "Applying.", details: [] };
      void this.#run(proposal, reason, feed);
    }
    return this.outcome(holder, id);
  }

  outcome(holder: string, id: string): Outcome {
    const { outcome, secrets } = this.#find(holder, id) ?? {};
    if (outcome === undefined || secrets === undefined)
      return {
        state: "unknown",
        code: "not-found",
        text: "The console's server has no record of this action.",
        details: [],
      };
    return { ...outcome, text: secrets.redact(outcome.text), details: outcome.details.map(secrets.redact) };
  }

  async #run(proposal: Proposal, reason: string | undefined, feed: Feed): Promise<void> {
    const { holder, action, approval } = proposal;
    const notices: string[] = [];
    const onProgress = ({ kind, text }: Progress): void => {
      if (kind === "incident" || kind === "warning") notices.push(text);
      const isStatus = kind === "waiting" || kind === "step";
      proposal.outcome = { state: "running", text: isStatus ? text : (proposal.outcome?.text ?? ""), details: notices };
    };
    const options = { onProgress, signal: this.#closing, ...given({ reason }) };
    const outcome = await this.#connected(feed, holder, (cluster) =>
      applyAction(cluster, action, approval, options),
    ).catch(
      (error: unknown): Outcome => ({ state: "refused", code: "not-running", text: errorText(error), details: [] }),
    );
    // Add the notices only to a success: the error of a failure lists them itself.
    proposal.outcome = outcome.state === "done" ? { ...outcome, details: notices } : outcome;
  }

  /**
   * Runs `work` on a connection for the holder of a token, whom the history and the audit log name beside the user of
   * this process.
   */
  async #connected<Result>(feed: Feed, holder: string, work: (cluster: Cluster) => Promise<Result>): Promise<Result> {
    const cluster = await feed.connect(`${holder} via the console`);
    return work(cluster).finally(cluster.close);
  }

  #find(holder: string, id: string): Proposal | undefined {
    const proposal = this.#all.get(id);
    return proposal?.holder === holder ? proposal : undefined;
  }

  #forget(id: string): void {
    if (this.#all.get(id)?.outcome?.state !== "running") this.#all.delete(id);
  }
}
