// Default paths. They have their own module so that the CLI starts without loading more.

export const DEFAULT_SOCKET = "/run/systole/control.sock";

/** A node's configuration and key. */
export const DEFAULT_DIRECTORY = "/etc/systole";

export const DEFAULT_STATE_DIRECTORY = "/var/lib/systole";

/** The configuration of a remote node's daemon. */
export const DEFAULT_REMOTE_CONFIG = `${DEFAULT_DIRECTORY}/remote.json`;

/** The directories of OCF agents. Each has one subdirectory for each provider. */
export const AGENT_DIRECTORIES: readonly string[] = ["/usr/lib/ocf/resource.d"];

export const FENCE_DIRECTORIES: readonly string[] = ["/usr/sbin"];

/** The directory of the web console's tokens. */
export const DEFAULT_TOKEN_DIRECTORY = "/var/lib/systole-web";
