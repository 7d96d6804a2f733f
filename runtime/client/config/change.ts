// The change of a configuration file that also installs plugins. It commits twice: all plugins together, and the
// configuration once every member has switched to them. In one commit, a service could be restarted with new parameters
// on a node that still runs the old version.

import { applyEdits } from "../../kernel/cib/edits.ts";
import type { Element } from "../../kernel/cib/element.ts";
import { type EditPlan, joinPlans } from "../../model/edits/plan.ts";
import { findLocked } from "../../model/edits/plugin.ts";
import { orThrow, refused, SystoleError } from "../../os/errors.ts";
import { Change, type ChangeSpec } from "../change/change.ts";
import type { Applied, ApplyOptions, Approval, Preview, PreviewOptions } from "../change/types.ts";
import { isUndisturbed } from "../cib/history.ts";
import type { Approver, Review } from "../plugins/review.ts";
import { requireActive } from "../plugins/trial.ts";
import { queryCib, type Session, type VersionedCib } from "../session.ts";
import type { PendingPin } from "./pins.ts";

export interface PluginStep {
  readonly base: VersionedCib;
  readonly pins: readonly PendingPin[];
  /** Builds the second commit, the change of the configuration, from the CIB that has the plugins. */
  readonly rest: (base: VersionedCib) => Promise<ChangeSpec>;
}

export class ConfigurationChange extends Change {
  readonly #session: Session;
  readonly #step: PluginStep;
  #approver: Approver | undefined;

  /** `spec` is for the CIB as it will be with the plugins: the plan depends on how their parameters change. */
  constructor(session: Session, spec: ChangeSpec, step: PluginStep) {
    super(session, spec);
    this.#session = session;
    this.#step = step;
  }

  /** The plugins that the file pins to a version, and that this change adds, updates or grants other permissions. */
  get plugins(): readonly Review[] {
    return this.#step.pins.map(({ review }) => review);
  }

  /** Names who approves each of `plugins`. Without that, applying them fails with `plugin-approval`. */
  approvePluginsWith(approver: Approver | undefined): this {
    this.#approver = approver;
    return this;
  }

  /** `edits` includes those of the plugin lock, so it is empty only if nothing differs. */
  override async preview(options: PreviewOptions = {}): Promise<Preview> {
    const preview = await super.preview(options);
    return { ...preview, edits: [...lockChange(this.#step.pins, this.#step.base.cib).plan.edits, ...preview.edits] };
  }

  override async apply(options: ApplyOptions = {}): Promise<Applied> {
    if (this.plugins.length === 0) return super.apply(options);
    return this.#withPlugins(options, (rest) => rest.apply(options));
  }

  override async applyApproved(approval: Approval, options: ApplyOptions = {}): Promise<Applied> {
    if (this.plugins.length === 0) return super.applyApproved(approval, options);

    const { requireApproved } = await import("../change/approval.ts");
    await requireApproved(this.#session, approval, await this.draft(), undefined);
    return this.#withPlugins(options, (rest, base) => rest.applyApproved({ ...approval, base: base.version }, options));
  }

  async #withPlugins(
    options: ApplyOptions,
    apply: (rest: Change, base: VersionedCib) => Promise<Applied>,
  ): Promise<Applied> {
    const session = this.#session;
    const { base, pins, rest } = this.#step;

    // Raise every foreseeable refusal before the first commit, so that a refused file leaves no plugins behind.
    const { veto } = await super.preview(options);
    if (veto !== undefined) throw veto;
    for (const { admit } of pins) await admit(this.#approver);

    const installed = await new Change(session, { base, edit: (cib) => lockChange(pins, cib).plan }).apply(options);
    try {
      options.onProgress?.({ kind: "step", text: installed.summary });
      for (const { plugin } of pins) {
        const locked = orThrow(findLocked(installed.after, plugin.name, plugin.kind));
        await requireActive(session, locked, locked.current);
      }

      const next = await undisturbedCib(session, installed);
      return { ...(await apply(new Change(session, await rest(next)), next)), changed: true };
    } catch (error) {
      throw halfApplied(error, pins);
    }
  }
}

/** The edits of the plugin lock, and the CIB with them. */
export function lockChange(
  pins: readonly PendingPin[],
  cib: Element,
): { readonly plan: EditPlan; readonly cib: Element } {
  const parts: EditPlan[] = [];
  let now = cib;
  for (const { edit } of pins) {
    const part = orThrow(edit(now));
    const edited = applyEdits(now, part.edits);
    if (!edited.ok) throw refused(edited.code, edited.reason);
    now = edited.cib;
    parts.push(part);
  }
  return { plan: joinPlans(parts, parts.map(({ summary }) => summary).join(" ")), cib: now };
}

/** The current CIB. Refuses if another operator has changed it, because that change was not shown and confirmed. */
async function undisturbedCib(session: Session, { version }: Applied): Promise<VersionedCib> {
  const now = await queryCib(session);
  if (await isUndisturbed(session, version, now)) return now;
  throw refused("stale", "The configuration has changed since it was read.");
}

function halfApplied(error: unknown, pins: readonly PendingPin[]): unknown {
  if (!(error instanceof SystoleError)) return error;

  const { originalCode, message, category, details, data } = error;
  const names = pins.map(({ plugin }) => plugin.name).join(", ");
  // The cause may say that nothing was changed, which holds only for the second step.
  const text = `Step 1 of 2 is done: the cluster has the pinned plugins now (${names}). Apply the file again to finish. Step 2, the rest of the file, ended with: ${message}`;
  return new SystoleError({ relayed: originalCode }, text, { category, details, data });
}
