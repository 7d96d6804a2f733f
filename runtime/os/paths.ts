// Default paths. They have their own module so that the CLI starts without loading more.

export const DEFAULT_SOCKET = "/run/systole/control.sock";

/** A node's configuration and key. */
export const DEFAULT_DIRECTORY = "/etc/systole";

export const DEFAULT_STATE_DIRECTORY = "/var/lib/systole";

/** The configuration of a remote node's daemon. */
export const DEFAULT_REMOTE_CONFIG = `${DEFAULT_DIRECTORY}/remote.json`;

/** Each has one subdirectory of OCF agents for each provider. */
export const AGENT_DIRECTORIES: readonly string[] = ["/usr/lib/ocf/resource.d"];

export const FENCE_DIRECTORIES: readonly string[] = ["/usr/sbin"];

/** Of the web console. */
export const DEFAULT_TOKEN_DIRECTORY = "/var/lib/systole-web";
