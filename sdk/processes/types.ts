// What the node tells a plugin about the processes of its machine.

/** Identifies a process uniquely. A pid can be reused; together with start time and boot id it cannot. */
export interface ProcessIdentity {
  readonly pid: number;
  /** Clock ticks between boot and the process's start (field 22 of /proc/PID/stat). */
  readonly startTicks: number;
  /** /proc/sys/kernel/random/boot_id when it started. */
  readonly bootId: string;
}

/** A process of which at least one thread is left. */
export interface LiveProcess {
  readonly identity: ProcessIdentity;
  /** The pid of its parent. */
  readonly parent: number;
  /** Stopped by a signal, such as SIGSTOP. */
  readonly isFrozen: boolean;
  /** Program and arguments. Absent while they cannot be read, as when the process exits or hangs on a disk. */
  readonly command?: readonly string[];
}

/** Where a server listens. `host` is an address or a name; `0.0.0.0` is any IPv4 address, and `::` any address. */
export type ListenAddress =
  | { readonly protocol: "tcp" | "udp"; readonly host: string; readonly port: number }
  | { readonly protocol: "unix"; readonly path: string };

/** Further conditions for a copy of a daemon whose addresses are not known. */
export interface CopyCriteria {
  /**
   * An address on which a copy, or one of its descendants, must listen. If `data` is declared, a process that listens
   * nowhere may be a copy too. Other listeners are ignored. A host name stands for any address.
   */
  readonly listener?: ListenAddress;
  /**
   * Identifies a copy by its configuration file: the process listens on TCP, and has the first declared path after
   * `option`, whatever its other arguments. A process that also has undeclared files is only a possible copy.
   * `defaults` has, for each executable, the file that it reads without the option. `prefixOption` is the option that
   * names the base of a relative path, which is otherwise unknown. `directoryOption` is the option that changes the
   * working directory. With `extension`, each use of `option` counts, and a directory stands for its files with that
   * extension.
   */
  readonly configuredBy?: {
    readonly option: string;
    readonly defaults?: Readonly<Record<string, string>>;
    readonly prefixOption?: string;
    readonly directoryOption?: string;
    readonly extension?: string;
  };
}

/** What identifies a daemon, besides its program, arguments and addresses. */
export interface CopyOptions extends CopyCriteria {
  readonly env?: Readonly<Record<string, string>>;
  readonly directory?: string;
  readonly user?: string;
  /** The absolute paths of its configuration and data. Those outside `permissions.read` are ignored. */
  readonly paths?: readonly string[];
  /** Those of `paths` that only this daemon may write. */
  readonly data?: readonly string[];
}

/** A process that runs a daemon's command, or listens on one of its addresses. */
export interface DaemonCopy {
  /** Absent if the holder of a socket is not visible, such as the kernel, or another user if the node is not root. */
  readonly identity?: ProcessIdentity;
  /** Its short name, without arguments. */
  readonly name?: string;
  /** The systemd service in which it runs as a child of systemd, and which may start it again. */
  readonly unit?: string;
  /**
   * `instance`: it belongs to `ctx.daemon`. `cluster`: to another resource, or to another node on this machine.
   * `other`: Systole has not started it. `unknown`: it has no `identity`.
   */
  readonly startedBy: "instance" | "cluster" | "other" | "unknown";
  /**
   * `command`: it has the same program and arguments. `program`: its files or addresses prove the same service.
   * `possible`: that is neither proven nor ruled out. `address`: something else occupies an address.
   */
  readonly match: "command" | "program" | "possible" | "address";
  /**
   * Why it cannot be a proven copy. `mounts`: a path may name another file for it than for the node. `configuration`:
   * it was given further configuration files.
   */
  readonly doubt?: "mounts" | "configuration";
  /** Those of the given addresses that it occupies. */
  readonly addresses: readonly ListenAddress[];
  /**
   * The address that the process has bound, such as a wildcard, by which it occupies the first of `addresses`. Fakes
   * may omit it.
   */
  readonly bound?: ListenAddress;
}
