// The facts that an operator reviews before approving a plugin, and the approval step itself.

import type { LockedPlugin, PermissionPatterns } from "../../model/records/plugin-lock.ts";
import { refused, SystoleError } from "../../os/errors.ts";
import type { PluginBundle } from "./bundle.ts";
import type { Offer } from "./offer.ts";
import type { ParameterChange } from "./parameter-changes.ts";
import type { Trial } from "./trial.ts";

export interface Review {
  readonly name: string;
  /** The new code. Absent if only the grants of the installed version change. */
  readonly candidate?: { readonly offer: Offer; readonly bundle: PluginBundle };
  /** Absent if the plugin is being added. */
  readonly installed?: LockedPlugin;
  /** The permissions that an approval grants. */
  readonly grants: PermissionPatterns;
  /** The traits of the installed version. Only without a `candidate`, whose offer has the new traits. */
  readonly traits?: Offer["plugin"]["traits"];
  /** For new code: how its parameters differ. Absent if the installed version cannot be loaded. */
  readonly parameters?: readonly ParameterChange[] | undefined;
  readonly trial?: Trial;
  readonly warnings: readonly string[];
}

export type Approver = (review: Review) => boolean | Promise<boolean>;

/** A refusal that the review explains: no approver was given, or the trial failed. */
export class ReviewError extends SystoleError {
  readonly review: Review;

  constructor(code: "plugin-approval" | "plugin-unproven", message: string, review: Review) {
    super(code, message);
    this.review = review;
  }
}

export async function requireApproval(approve: Approver | undefined, review: Review): Promise<void> {
  if (approve === undefined)
    throw new ReviewError("plugin-approval", "Nothing was changed: the plugin needs approval.", review);
  if (!(await approve(review))) throw refused("plugin-approval", "Nothing was changed: it was not approved.");
}
