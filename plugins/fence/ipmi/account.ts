// Connection settings and credentials of a BMC.

import type { SUITES } from "./suites.ts";

export const PRIVILEGES = { user: 2, operator: 3, administrator: 4 } as const;

export interface Account {
  readonly address: string;
  readonly port: number;
  readonly username: string;
  readonly password: string;
  /** The BMC key (K_G). Default: the password. */
  readonly bmcKey: string | undefined;
  readonly privilege: keyof typeof PRIVILEGES;
  readonly cipherSuite: "auto" | keyof typeof SUITES;
  /** For the first attempt; each retry waits longer. */
  readonly timeoutMs: number;
}
