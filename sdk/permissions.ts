// Plugin permissions. They determine the type of `ctx`: without `run` in `permissions`, `ctx.run` does not compile. At
// run time they are shown to the operator, and each capability call is checked against them.

/**
 * The permissions of a plugin. Each entry is a pattern. `{name}` stands for that parameter: a list gives one pattern
 * per value, and an unset parameter gives none. `*` is a wildcard within one argument or segment.
 *
 * Built-in placeholders: `{node}` (the local node) and `{resource}` (the resource id); for a transport also `{self}`
 * and `{peers}` (the configured addresses).
 */
export interface Permissions {
  /**
   * Commands for `ctx.run`, `ctx.spawn` and `ctx.$`: a program's name or path, alone (any arguments) or with one
   * pattern per argument: `"ip"`, `"systemctl is-active {unit}"`, `"ping -c 1 *"`. A final `...` allows any further
   * arguments. `*` matches neither an option (`-x`) nor `..`.
   */
  readonly run?: readonly string[];
  /** Programs for `ctx.daemon`, in the form of `run`. */
  readonly daemon?: readonly string[];
  /**
   * Variables that `ctx.run` and `ctx.daemon` may set although they affect which code a program runs (PATH, LD_PRELOAD,
   * BASH_ENV, PYTHONPATH, ...), as `NAME=value`: `"{environment}"`, `"PATH=/opt/tool/bin"`. Other variables need no
   * permission.
   */
  readonly env?: readonly string[];
  /**
   * Users that `ctx.run` and `ctx.daemon` may start programs as, and `ctx.fs` make system calls as: `"postgres"`,
   * `"{user}"`.
   */
  readonly user?: readonly string[];
  /** Groups that `ctx.daemon` may start a program with: `"www-data"`, `"{group}"`. */
  readonly group?: readonly string[];
  /** Resource limits that `ctx.daemon` may set, as `NAME=value`: `"nofile=*"`, `"core=0"`. */
  readonly limits?: readonly string[];
  /**
   * Peers for `fetch`, `ctx.fetch`, `ctx.udp` and `ctx.tcp`: `"{address}:{port}/udp"`, `"{host}:443/tcp"`, or a URL,
   * which grants its origin and its path: `"{readyUrl}"`, `"https://{address}/redfish/v1/*"`. A URL allows HTTP
   * requests only, no socket. Each host may be queried with `node:dns`, and a name alone allows only that:
   * `"_ldap._tcp.{domain}"`. `"proxy {proxy}"` allows that URL only as the `proxy` of `ctx.fetch`.
   */
  readonly net?: readonly string[];
  /** Local endpoints for `ctx.tcp.listen`: `"{address}:{port}/tcp"`. Port `0` is a free port that the system picks. */
  readonly listen?: readonly string[];
  /**
   * Interfaces and addresses for `ctx.network`: `"read {device}"`, `"address {address} on {device}"` (add, remove and
   * announce), `"probe {gateway} on *"`, `"routes {device}"`. A parameter may hold several addresses, separated by
   * spaces; their prefix lengths are ignored.
   */
  readonly network?: readonly string[];
  /** Unix sockets for `ctx.unix.connect`, and for `ctx.http.request` with `socketPath`, in the form of `read`. */
  readonly unix?: readonly string[];
  /**
   * Files that `ctx.fs` may read, as absolute paths. `*` matches within one directory, and a final `/**` matches
   * everything below. `"status /srv/**"` and `"content /srv/**"` allow only the calls of `SystemReads`.
   */
  readonly read?: readonly string[];
  /**
   * Files that `ctx.fs` may write and remove, in the form of `read`. Writing does not include reading.
   * `"flush /srv/**"` allows only the calls of `SystemFlushes`. A call of `SystemChanges` needs a pattern that begins
   * with its name, such as `"unlink /srv/*.pid"`.
   */
  readonly write?: readonly string[];
  /**
   * Node attributes that `ctx.attributes` may read on all nodes and set on this one: `"ping-{resource}"`, `"disk-*"`.
   * Here `{resource}` has no instance number, so all instances of a clone share the attribute.
   */
  readonly attributes?: readonly string[];
  /**
   * Processes that `ctx.processes` may see and kill, by an environment marker: `"{marker}={value}"`,
   * `"POWER_DOMAIN=*"`. `"pid *"` allows any process, by its pid.
   */
  readonly processes?: readonly string[];
  /** Scripts for `ctx.$`, and any command. A plugin with this permission can run anything, as the node's user. */
  readonly shell?: true;
  /**
   * Allows TLS options that are unsafe today, for old devices: TLS 1.0 and 1.1, weak ciphers, small keys and unsafe
   * renegotiation.
   */
  readonly legacyTls?: true;
  /** Enables `ctx.promotionScore`, which sets this node's promotion score. */
  readonly promotionScore?: true;
  /** Enables `ctx.cluster`, which lists the nodes and the instances of the clone. */
  readonly cluster?: true;
  /** Enables `ctx.record`, a durable record that the instances of a resource share. */
  readonly record?: true;
  /** Enables `ctx.schedule`, which reads the monitor interval and requests an earlier monitor. */
  readonly schedule?: true;
  /** Transports only. Enables `ctx.corosync`, which joins groups of the local corosync daemon. */
  readonly corosync?: true;
}

/** Permissions with patterns, in display order. */
export const PERMISSION_KINDS = [
  "run",
  "daemon",
  "env",
  "user",
  "group",
  "limits",
  "net",
  "listen",
  "network",
  "unix",
  "read",
  "write",
  "attributes",
  "processes",
] as const;

/** Boolean permissions, displayed after the others. */
export const PERMISSION_FLAGS = [
  "shell",
  "legacyTls",
  "promotionScore",
  "cluster",
  "record",
  "schedule",
  "corosync",
] as const;

/** The name of a permission with patterns. */
export type PermissionKind = (typeof PERMISSION_KINDS)[number];

/** The name of a boolean permission. */
export type PermissionFlag = (typeof PERMISSION_FLAGS)[number];
