// The settings that a plugin declares unsafe. They are data, so the cluster can check a change without running the
// plugin.

/**
 * A combination of parameters that risks data or secrets. The cluster refuses a change that introduces it, unless the
 * change is forced. A resource or alert that has it already keeps working, and `doctor` reports it.
 */
export interface UnsafeSetting {
  /** One line: what can happen, and what to do instead. */
  readonly reason: string;
  /**
   * The conditions, by parameter, which must all hold. `true`: the parameter is set. `false`: it is not set. A string:
   * its value matches this regular expression. Defaults do not count. An alert sink can also name `recipient`.
   */
  readonly when: Readonly<Record<string, boolean | string>>;
  /** The parameter, with its value, by which the operator accepts the risk. */
  readonly unless?: Readonly<Record<string, boolean | string>>;
}

/** A condition for `when`: an http:// URL whose host is not loopback, so requests cross the network unencrypted. */
export const CLEARTEXT_URL = "^[Hh][Tt][Tt][Pp]://(?!(localhost|127(\\.\\d+){3}|\\[::1\\])(:\\d+)?([/?#]|$))";
