// Types for offering, testing and verifying the plugins of the cluster's lock.
//
// A "proof" is the verdict of testing a new version beside the current one.

import type { Element } from "../../kernel/cib/element.ts";
import type { PluginDescription, PluginOffer, PluginProof, PluginVerification } from "../../model/plugins/schema.ts";
import type { Manifest } from "../catalogue/manifest.ts";

/** The bytes from another node; `fetching` if one has not responded yet; undefined if none has them. */
export type FetchedBundle = Uint8Array | "fetching" | undefined;

export interface ProofRequest {
  readonly kind: string;
  readonly name: string;
  readonly sha512: string;
  /** Detached signatures, verified by this node's own rules. */
  readonly signatures: readonly string[];
  /** For how long the comparison with the current version is repeated. With 0, it is made once. */
  readonly shadowMs: number;
  /**
   * What to test. By default, it is an update. `add` compares only with a local plugin of the same name. `rollback`
   * tests only the parameters, because the current version may be wrong. `active` tests nothing, and tells whether the
   * node has switched to this version.
   */
  readonly purpose?: "add" | "rollback" | "active";
}

export interface PluginTrust {
  /** Applies the lock of this CIB. Cheap if it is unchanged. */
  lockChanged(cib: Element): void;
  /** Checks a bundle, evaluates it without grants, and stores it. Throws PluginError. */
  offer(bytes: Uint8Array, signatures: readonly string[]): Promise<PluginOffer>;
  /** The bundles that were offered, or that the lock names, by digest. Both throw PluginError. */
  readonly versions: {
    manifestOf(sha512: string): Promise<Manifest>;
    describe(sha512: string): Promise<PluginDescription>;
  };
  /** The bytes of a bundle. Undefined if this node lacks it. Throws PluginError on a disk error. */
  bundle(sha512: string): Uint8Array | undefined;
  /** Verifies every plugin of the lock. */
  verify(): Promise<readonly PluginVerification[]>;
  /**
   * Runs a bundle beside the current version and compares their observations, once or for `shadowMs`. Activates
   * nothing. Throws PluginError if it cannot run.
   */
  prove(request: ProofRequest): Promise<PluginProof>;
}
