// Where things are when nobody says otherwise. A file of its own, because the command line starts faster without the rest.

/** A node's control socket; a node and a command on the same machine find one another there. */
export const DEFAULT_SOCKET = "/run/systole/control.sock";

/** Where the files of a node are on a machine that has one. */
export const DEFAULT_FOLDER = "/etc/systole";

/** Where packages put OCF agents, in a folder for each provider. */
export const AGENT_FOLDERS: readonly string[] = ["/usr/lib/ocf/resource.d"];

/** Where packages put fence agents. */
export const FENCE_FOLDERS: readonly string[] = ["/usr/sbin"];
